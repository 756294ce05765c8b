//! The files that operators handle: configuration, genesis, enrolments and definitions of ceremonies, key stores.
#![forbid(unsafe_code)]
// They panic where they cannot write.
#![deny(clippy::print_stdout, clippy::print_stderr)]

pub mod address;
pub mod ceremony_file;
pub mod config;
pub mod genesis_file;
mod json_text;
pub mod keystore;
mod kind;
mod plain;
pub mod seat;
pub mod secrets;

pub use kind::{FileKind, OtherFile};
pub use plain::{
    Audience, Existing, WriteError, is_unfinished, read_text, text, write_file, write_file_with,
};
