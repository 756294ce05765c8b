//! The code that `tests/generated.rs` makes from `proto/`, with the lints it does not keep switched off.
#![allow(
    missing_docs,
    unused_qualifications,
    unreachable_pub,
    elided_lifetimes_in_paths,
    clippy::use_self,
    clippy::large_futures,
    clippy::large_enum_variant,
    reason = "generated; the documentation is that of the .proto files"
)]

macro_rules! package {
    ($($area:ident),*) => {
        $(
            #[doc = concat!("Package `quorate.", stringify!($area), "`.")]
            pub mod $area {
                #[doc = concat!("Package `quorate.", stringify!($area), ".v1`.")]
                pub mod v1 {
                    include!(concat!("generated/quorate.", stringify!($area), ".v1.rs"));
                }
            }
        )*
    };
}

/// Package `quorate`.
pub mod quorate {
    package!(
        admin, beacon, common, crossing, ledger, peer, settlement, submit, types
    );
}
