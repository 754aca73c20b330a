//! The numbers of the kernel's interface (`linux/netfilter/nf_tables.h`), with one module per
//! object or expression. Constants of type `u16` are attributes; the others are their values.

/// The table's name, in every kind of message.
pub const TABLE: u16 = 1;
pub const GENERATION: u16 = 1;
pub const LIST_ITEM: u16 = 1;

/// Message types, including the subsystem.
pub mod message {
    pub const NEW_TABLE: u16 = 0xa00;
    pub const GET_TABLE: u16 = 0xa01;
    pub const DELETE_TABLE: u16 = 0xa02;
    pub const NEW_CHAIN: u16 = 0xa03;
    pub const GET_CHAIN: u16 = 0xa04;
    pub const DELETE_CHAIN: u16 = 0xa05;
    pub const NEW_RULE: u16 = 0xa06;
    pub const GET_RULE: u16 = 0xa07;
    pub const DELETE_RULE: u16 = 0xa08;
    pub const NEW_SET: u16 = 0xa09;
    pub const GET_SET: u16 = 0xa0a;
    pub const DELETE_SET: u16 = 0xa0b;
    pub const NEW_ELEMENTS: u16 = 0xa0c;
    pub const GET_ELEMENTS: u16 = 0xa0d;
    pub const DELETE_ELEMENTS: u16 = 0xa0e;
    pub const GET_GENERATION: u16 = 0xa10;
}

pub mod table {
    pub const HANDLE: u16 = 4;
    pub const USERDATA: u16 = 6;
}

pub mod chain {
    pub const HANDLE: u16 = 2;
    pub const NAME: u16 = 3;
    pub const HOOK: u16 = 4;
    pub const POLICY: u16 = 5;
    pub const TYPE: u16 = 7;
    pub const USERDATA: u16 = 12;
}

pub mod hook {
    pub const NUMBER: u16 = 1;
    pub const PRIORITY: u16 = 2;
}

pub mod rule {
    pub const CHAIN: u16 = 2;
    pub const HANDLE: u16 = 3;
    pub const EXPRESSIONS: u16 = 4;
    pub const USERDATA: u16 = 7;
}

pub mod set {
    pub const NAME: u16 = 2;
    pub const FLAGS: u16 = 3;
    pub const KEY_TYPE: u16 = 4;
    pub const KEY_LENGTH: u16 = 5;
    pub const DATA_TYPE: u16 = 6;
    pub const DATA_LENGTH: u16 = 7;
    pub const DESCRIPTION: u16 = 9;
    pub const ID: u16 = 10;
    pub const TIMEOUT: u16 = 11;
    pub const USERDATA: u16 = 13;
    pub const HANDLE: u16 = 16;
    pub const DESCRIPTION_SIZE: u16 = 1;
}

pub mod set_flag {
    pub const ANONYMOUS: u32 = 1;
    pub const CONSTANT: u32 = 2;
    pub const INTERVAL: u32 = 4;
    pub const MAP: u32 = 8;
    pub const TIMEOUT: u32 = 0x10;
    pub const DYNAMIC: u32 = 0x20;
}

pub mod elements {
    pub const SET: u16 = 2;
    pub const LIST: u16 = 3;
}

pub mod element {
    pub const KEY: u16 = 1;
    pub const DATA: u16 = 2;
    pub const EXPIRATION: u16 = 5;
    pub const USERDATA: u16 = 6;
}

pub mod data {
    pub const VALUE: u16 = 1;
    pub const VERDICT: u16 = 2;
}

pub mod verdict {
    pub const CODE: u16 = 1;
    pub const CHAIN: u16 = 2;
    pub const DROP: i32 = 0;
    pub const ACCEPT: i32 = 1;
    pub const JUMP: i32 = -3;
    pub const GOTO: i32 = -4;
    pub const RETURN: i32 = -5;
}

/// Types of keys and data. Only `VERDICT` means something to the kernel; the others are nft's.
pub mod datatype {
    pub const INTEGER: u32 = 4;
    pub const ADDRESS: u32 = 7;
    pub const PROTOCOL: u32 = 12;
    pub const PORT: u32 = 13;
    pub const VERDICT: u32 = 0xffff_ff00;
    /// The width of each part in the type of a concatenation.
    pub const BITS: u32 = 6;
}

/// Tags in user data, as defined by libnftnl.
pub mod userdata {
    pub const COMMENT: u8 = 0;
    pub const SET_KEY_BYTE_ORDER: u8 = 0;
    pub const SET_COMMENT: u8 = 7;
    pub const HOST_ENDIAN: u32 = 1;
}

/// Registers from `FIRST` on hold four bytes each.
pub mod register {
    pub const VERDICT: u32 = 0;
    pub const FIRST: u32 = 8;
}

pub mod expression {
    pub const NAME: u16 = 1;
    pub const DATA: u16 = 2;
}

pub mod payload {
    pub const TO: u16 = 1;
    pub const BASE: u16 = 2;
    pub const OFFSET: u16 = 3;
    pub const LENGTH: u16 = 4;
    pub const NETWORK: u32 = 1;
    pub const TRANSPORT: u32 = 2;
}

pub mod meta {
    pub const TO: u16 = 1;
    pub const KEY: u16 = 2;
    pub const FROM: u16 = 3;
    pub const MARK: u32 = 3;
    pub const IIFNAME: u32 = 6;
    pub const OIFNAME: u32 = 7;
    pub const L4PROTO: u32 = 16;
}

pub mod ct {
    pub const TO: u16 = 1;
    pub const KEY: u16 = 2;
    pub const STATE: u32 = 0;
    pub const STATUS: u32 = 2;
    pub const ESTABLISHED: u32 = 2;
    pub const RELATED: u32 = 4;
    pub const NEW: u32 = 8;
    pub const DNAT: u32 = 0x20;
}

pub mod bitwise {
    pub const FROM: u16 = 1;
    pub const TO: u16 = 2;
    pub const LENGTH: u16 = 3;
    pub const MASK: u16 = 4;
    pub const XOR: u16 = 5;
}

pub mod cmp {
    pub const FROM: u16 = 1;
    pub const OPERATOR: u16 = 2;
    pub const DATA: u16 = 3;
    pub const EQUAL: u32 = 0;
    pub const NOT_EQUAL: u32 = 1;
    pub const AT_MOST: u32 = 3;
    pub const AT_LEAST: u32 = 5;
}

pub mod fib {
    pub const TO: u16 = 1;
    pub const RESULT: u16 = 2;
    pub const FLAGS: u16 = 3;
    pub const ADDRESS_TYPE: u32 = 3;
    pub const SOURCE: u32 = 1;
    pub const DESTINATION: u32 = 2;
    pub const LOCAL: u32 = 2;
}

pub mod numgen {
    pub const TO: u16 = 1;
    pub const MODULUS: u16 = 2;
    pub const TYPE: u16 = 3;
    pub const RANDOM: u32 = 1;
}

pub mod lookup {
    pub const SET: u16 = 1;
    pub const FROM: u16 = 2;
    pub const TO: u16 = 3;
    pub const FLAGS: u16 = 5;
}

pub mod dynset {
    pub const SET: u16 = 1;
    pub const OPERATION: u16 = 3;
    pub const FROM: u16 = 4;
    pub const UPDATE: u32 = 1;
}

pub mod immediate {
    pub const TO: u16 = 1;
    pub const DATA: u16 = 2;
}

pub mod nat {
    pub const TYPE: u16 = 1;
    pub const FAMILY: u16 = 2;
    pub const ADDRESS: u16 = 3;
    pub const PORT: u16 = 5;
    pub const DESTINATION: u32 = 1;
}

pub mod masq {
    pub const FLAGS: u16 = 1;
    pub const FULLY_RANDOM: u32 = 0x10;
}

pub mod reject {
    pub const TYPE: u16 = 1;
    pub const CODE: u16 = 2;
    pub const ICMP: u32 = 0;
    pub const PORT_UNREACHABLE: u8 = 3;
}
