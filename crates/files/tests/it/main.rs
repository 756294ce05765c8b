//! The files an operator handles: good ones come back as they were, bad ones are refused with the reason.

mod ceremony;
mod config;
mod genesis;
mod keystore;
mod manual;
