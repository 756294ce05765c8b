//! Named limits, each with its reason.

/// Members that may be absent: a third, rounded down.
pub const ABSENT_MAX: u32 = 170;
/// Hashes beside the keys of those: at most every second node of each level of the keys' tree.
pub const ABSENT_SIBLINGS_MAX: u32 = 256;
/// Hashes of the longest path in a beacon block or state, and some to spare for later forks.
pub const BRANCH_MAX: u32 = 16;
/// Bytes of an execution block's header: Amsterdam's have up to 750, and later forks may add some.
pub const HEADER_BYTES_MAX: u32 = 1_024;
/// Final blocks that deposits may be proved under: as many as an hour and a half brings, for proofs that are under way.
pub const BLOCKS_MAX: u32 = 16;
/// Bytes of the largest node of a trie: sixteen hashes and an empty value.
pub const TRIE_NODE_BYTES_MAX: u32 = 532;
/// Nodes of one path in a trie. Ethereum's state has eight to ten levels, and each further one costs whoever would make a path longer
/// sixteen times as much.
pub const TRIE_PATH_MAX: u32 = 20;
