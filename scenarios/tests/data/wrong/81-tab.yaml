# Wrong: a line is indented with a tab.
apiVersion: eksctl.io/v1alpha5
kind: ClusterConfig
metadata:
	name: shop
