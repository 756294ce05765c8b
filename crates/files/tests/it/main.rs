//! The files an operator handles: good ones come back as they were, bad ones are refused with the reason.
#![allow(clippy::unwrap_used, reason = "in tests a panic is the report")]

mod ceremony;
mod config;
mod genesis;
mod keystore;
mod manual;
