//! Nothing but the features of its manifest.
