//! The released names of methods that have been renamed. Each one is hidden from the documentation, and forwards to the
//! current method. `tests/released/api/check.py` fails if one is missing.

/// Defines the method `old`, which calls the method `new` with the same arguments.
macro_rules! forward {
    ($old:ident => $new:ident(self $(, $argument:ident: $type:ty)*) $(-> $result:ty)?) => {
        #[doc(hidden)]
        #[inline]
        pub fn $old(self $(, $argument: $type)*) $(-> $result)? {
            self.$new($($argument),*)
        }
    };
    ($old:ident => $new:ident(&self $(, $argument:ident: $type:ty)*) $(-> $result:ty)?) => {
        #[doc(hidden)]
        #[inline]
        pub fn $old(&self $(, $argument: $type)*) $(-> $result)? {
            self.$new($($argument),*)
        }
    };
    ($old:ident => $new:ident(&mut self $(, $argument:ident: $type:ty)*) $(-> $result:ty)?) => {
        #[doc(hidden)]
        #[inline]
        pub fn $old(&mut self $(, $argument: $type)*) $(-> $result)? {
            self.$new($($argument),*)
        }
    };
}

mod api_server;
mod clients;
mod cluster;
mod compute;
mod controllers;
mod etcd;
mod kubelet;
mod metrics;
mod network;
mod node_autoscaling;
mod scheduler;
