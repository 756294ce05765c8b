//! Contracts on an Ethereum of one's own: compiled from the folder above, deployed and called through a node, with the gas that it takes.
//!
//! ```no_run
//! use quorate_contracts::{Chain, Fork, light};
//!
//! let mut chain = Chain::new(Fork::Prague);
//! let pin = serde_json::from_str(r#"{"network": "…", "groupKey": "…"}"#).unwrap();
//! let light = chain.deploy("QuorateLight", &[light::pin(&pin)]).unwrap();
//! let file = std::fs::read("paid.proof").unwrap();
//! let proved = chain.call(light, "receipt", &light::arguments(&file)).unwrap();
//! println!("{} gas for the receipt {:?}", chain.gas, proved.bytes(7));
//! ```

mod abi;
mod anvil;
mod chain;
pub mod committee;
mod compiler;
pub mod light;

pub use abi::Value;
pub use chain::{Chain, Fork, Log, Refusal, Returned};
pub use ruint::aliases::U256;
