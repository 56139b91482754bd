//! Ranks remedies that the caller has already simulated, each as a variant of the same scenario.
