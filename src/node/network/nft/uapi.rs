//! The numbers of the kernel's interface (`linux/netfilter/nf_tables.h`), with one module per
//! object or expression. Constants of type `u16` are attributes; the others are their values.

/// The table's name, in every kind of message.
pub(crate) const TABLE: u16 = 1;
pub(crate) const GENERATION: u16 = 1;
pub(crate) const LIST_ITEM: u16 = 1;

/// Message types, including the subsystem.
pub(crate) mod message {
    pub(crate) const NEW_TABLE: u16 = 0xa00;
    pub(crate) const GET_TABLE: u16 = 0xa01;
    pub(crate) const DELETE_TABLE: u16 = 0xa02;
    pub(crate) const NEW_CHAIN: u16 = 0xa03;
    pub(crate) const GET_CHAIN: u16 = 0xa04;
    pub(crate) const DELETE_CHAIN: u16 = 0xa05;
    pub(crate) const NEW_RULE: u16 = 0xa06;
    pub(crate) const GET_RULE: u16 = 0xa07;
    pub(crate) const DELETE_RULE: u16 = 0xa08;
    pub(crate) const NEW_SET: u16 = 0xa09;
    pub(crate) const GET_SET: u16 = 0xa0a;
    pub(crate) const DELETE_SET: u16 = 0xa0b;
    pub(crate) const NEW_ELEMENTS: u16 = 0xa0c;
    pub(crate) const GET_ELEMENTS: u16 = 0xa0d;
    pub(crate) const DELETE_ELEMENTS: u16 = 0xa0e;
    pub(crate) const GET_GENERATION: u16 = 0xa10;
}

pub(crate) mod table {
    pub(crate) const HANDLE: u16 = 4;
    pub(crate) const USERDATA: u16 = 6;
}

pub(crate) mod chain {
    pub(crate) const HANDLE: u16 = 2;
    pub(crate) const NAME: u16 = 3;
    pub(crate) const HOOK: u16 = 4;
    pub(crate) const POLICY: u16 = 5;
    pub(crate) const TYPE: u16 = 7;
    pub(crate) const USERDATA: u16 = 12;
}

pub(crate) mod hook {
    pub(crate) const NUMBER: u16 = 1;
    pub(crate) const PRIORITY: u16 = 2;
}

pub(crate) mod rule {
    pub(crate) const CHAIN: u16 = 2;
    pub(crate) const HANDLE: u16 = 3;
    pub(crate) const EXPRESSIONS: u16 = 4;
    pub(crate) const USERDATA: u16 = 7;
}

pub(crate) mod set {
    pub(crate) const NAME: u16 = 2;
    pub(crate) const FLAGS: u16 = 3;
    pub(crate) const KEY_TYPE: u16 = 4;
    pub(crate) const KEY_LENGTH: u16 = 5;
    pub(crate) const DATA_TYPE: u16 = 6;
    pub(crate) const DATA_LENGTH: u16 = 7;
    pub(crate) const DESCRIPTION: u16 = 9;
    pub(crate) const ID: u16 = 10;
    pub(crate) const TIMEOUT: u16 = 11;
    pub(crate) const USERDATA: u16 = 13;
    pub(crate) const HANDLE: u16 = 16;
    pub(crate) const DESCRIPTION_SIZE: u16 = 1;
}

pub(crate) mod set_flag {
    pub(crate) const ANONYMOUS: u32 = 1;
    pub(crate) const CONSTANT: u32 = 2;
    pub(crate) const INTERVAL: u32 = 4;
    pub(crate) const MAP: u32 = 8;
    pub(crate) const TIMEOUT: u32 = 0x10;
    pub(crate) const DYNAMIC: u32 = 0x20;
}

pub(crate) mod elements {
    pub(crate) const SET: u16 = 2;
    pub(crate) const LIST: u16 = 3;
}

pub(crate) mod element {
    pub(crate) const KEY: u16 = 1;
    pub(crate) const DATA: u16 = 2;
    pub(crate) const EXPIRATION: u16 = 5;
    pub(crate) const USERDATA: u16 = 6;
}

pub(crate) mod data {
    pub(crate) const VALUE: u16 = 1;
    pub(crate) const VERDICT: u16 = 2;
}

pub(crate) mod verdict {
    pub(crate) const CODE: u16 = 1;
    pub(crate) const CHAIN: u16 = 2;
    pub(crate) const DROP: i32 = 0;
    pub(crate) const ACCEPT: i32 = 1;
    pub(crate) const JUMP: i32 = -3;
    pub(crate) const GOTO: i32 = -4;
    pub(crate) const RETURN: i32 = -5;
}

/// Types of keys and data. Only `VERDICT` means something to the kernel; the others are nft's.
pub(crate) mod datatype {
    pub(crate) const INTEGER: u32 = 4;
    pub(crate) const ADDRESS: u32 = 7;
    pub(crate) const PROTOCOL: u32 = 12;
    pub(crate) const PORT: u32 = 13;
    pub(crate) const VERDICT: u32 = 0xffff_ff00;
    /// The width of each part in the type of a concatenation.
    pub(crate) const BITS: u32 = 6;
}

/// Tags in user data, as defined by libnftnl.
pub(crate) mod userdata {
    pub(crate) const COMMENT: u8 = 0;
    pub(crate) const SET_KEY_BYTE_ORDER: u8 = 0;
    pub(crate) const SET_COMMENT: u8 = 7;
    pub(crate) const HOST_ENDIAN: u32 = 1;
}

/// Registers from `FIRST` on hold four bytes each.
pub(crate) mod register {
    pub(crate) const VERDICT: u32 = 0;
    pub(crate) const FIRST: u32 = 8;
}

pub(crate) mod expression {
    pub(crate) const NAME: u16 = 1;
    pub(crate) const DATA: u16 = 2;
}

pub(crate) mod payload {
    pub(crate) const TO: u16 = 1;
    pub(crate) const BASE: u16 = 2;
    pub(crate) const OFFSET: u16 = 3;
    pub(crate) const LENGTH: u16 = 4;
    pub(crate) const NETWORK: u32 = 1;
    pub(crate) const TRANSPORT: u32 = 2;
}

pub(crate) mod meta {
    pub(crate) const TO: u16 = 1;
    pub(crate) const KEY: u16 = 2;
    pub(crate) const FROM: u16 = 3;
    pub(crate) const MARK: u32 = 3;
    pub(crate) const IIFNAME: u32 = 6;
    pub(crate) const OIFNAME: u32 = 7;
    pub(crate) const L4PROTO: u32 = 16;
    pub(crate) const RANDOM: u32 = 24;
}

pub(crate) mod ct {
    pub(crate) const TO: u16 = 1;
    pub(crate) const KEY: u16 = 2;
    pub(crate) const STATE: u32 = 0;
    pub(crate) const STATUS: u32 = 2;
    pub(crate) const ESTABLISHED: u32 = 2;
    pub(crate) const RELATED: u32 = 4;
    pub(crate) const NEW: u32 = 8;
    pub(crate) const DNAT: u32 = 0x20;
}

pub(crate) mod bitwise {
    pub(crate) const FROM: u16 = 1;
    pub(crate) const TO: u16 = 2;
    pub(crate) const LENGTH: u16 = 3;
    pub(crate) const MASK: u16 = 4;
    pub(crate) const XOR: u16 = 5;
}

pub(crate) mod cmp {
    pub(crate) const FROM: u16 = 1;
    pub(crate) const OPERATOR: u16 = 2;
    pub(crate) const DATA: u16 = 3;
    pub(crate) const EQUAL: u32 = 0;
    pub(crate) const NOT_EQUAL: u32 = 1;
    pub(crate) const BELOW: u32 = 2;
    pub(crate) const AT_MOST: u32 = 3;
    pub(crate) const AT_LEAST: u32 = 5;
}

pub(crate) mod fib {
    pub(crate) const TO: u16 = 1;
    pub(crate) const RESULT: u16 = 2;
    pub(crate) const FLAGS: u16 = 3;
    pub(crate) const ADDRESS_TYPE: u32 = 3;
    pub(crate) const SOURCE: u32 = 1;
    pub(crate) const DESTINATION: u32 = 2;
    pub(crate) const LOCAL: u32 = 2;
}

pub(crate) mod numgen {
    pub(crate) const TO: u16 = 1;
    pub(crate) const MODULUS: u16 = 2;
    pub(crate) const TYPE: u16 = 3;
    pub(crate) const RANDOM: u32 = 1;
}

pub(crate) mod lookup {
    pub(crate) const SET: u16 = 1;
    pub(crate) const FROM: u16 = 2;
    pub(crate) const TO: u16 = 3;
    pub(crate) const FLAGS: u16 = 5;
}

pub(crate) mod dynset {
    pub(crate) const SET: u16 = 1;
    pub(crate) const OPERATION: u16 = 3;
    pub(crate) const FROM: u16 = 4;
    pub(crate) const UPDATE: u32 = 1;
}

pub(crate) mod immediate {
    pub(crate) const TO: u16 = 1;
    pub(crate) const DATA: u16 = 2;
}

pub(crate) mod nat {
    pub(crate) const TYPE: u16 = 1;
    pub(crate) const FAMILY: u16 = 2;
    pub(crate) const ADDRESS: u16 = 3;
    pub(crate) const PORT: u16 = 5;
    pub(crate) const DESTINATION: u32 = 1;
}

pub(crate) mod masq {
    pub(crate) const FLAGS: u16 = 1;
    pub(crate) const FULLY_RANDOM: u32 = 0x10;
}

pub(crate) mod reject {
    pub(crate) const TYPE: u16 = 1;
    pub(crate) const CODE: u16 = 2;
    pub(crate) const ICMP: u32 = 0;
    pub(crate) const PORT_UNREACHABLE: u8 = 3;
}
