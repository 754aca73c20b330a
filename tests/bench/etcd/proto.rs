//! Requests and responses by field number (`src/etcd/wire/proto/rpc.proto`). prost's generic code
//! would be compiled here without optimisation, and cost more than the server's work.

pub(crate) const RANGE: &str = "/etcdserverpb.KV/Range";
pub(crate) const PUT: &str = "/etcdserverpb.KV/Put";
pub(crate) const TXN: &str = "/etcdserverpb.KV/Txn";
pub(crate) const COMPACT: &str = "/etcdserverpb.KV/Compact";
pub(crate) const WATCH: &str = "/etcdserverpb.Watch/Watch";
pub(crate) const GRANT: &str = "/etcdserverpb.Lease/LeaseGrant";
pub(crate) const KEEP_ALIVE: &str = "/etcdserverpb.Lease/LeaseKeepAlive";
pub(crate) const STATUS: &str = "/etcdserverpb.Maintenance/Status";
pub(crate) const SNAPSHOT: &str = "/etcdserverpb.Maintenance/Snapshot";

pub(crate) const VALUE: &[u8] = &[b'v'; 256];
/// The range of all keys.
pub(crate) const PREFIX: &[u8] = b"/registry/";
pub(crate) const PREFIX_END: &[u8] = b"/registry0";

/// An encoded message.
pub(crate) struct Message(pub Vec<u8>);

pub(crate) fn message() -> Message {
    Message(Vec::with_capacity(400))
}

impl Message {
    pub(crate) fn int(mut self, field: u8, value: u64) -> Self {
        self.0.push(field << 3);
        self.varint(value);
        self
    }

    pub(crate) fn bytes(mut self, field: u8, value: &[u8]) -> Self {
        self.0.push(field << 3 | 2);
        self.varint(value.len() as u64);
        self.0.extend_from_slice(value);
        self
    }

    fn varint(&mut self, mut value: u64) {
        while value >= 0x80 {
            self.0.push(value as u8 | 0x80);
            value >>= 7;
        }
        self.0.push(value as u8);
    }
}

/// The key with this number. Keys with consecutive numbers are far apart.
pub(crate) fn key(number: u64) -> [u8; 31] {
    let mut key = *b"/registry/pods/default/00000000";
    let (mut digits, mut at) = ((number as u32).wrapping_mul(0x9e37_79b1), key.len());
    while digits > 0 {
        at -= 1;
        key[at] = b"0123456789abcdef"[digits as usize & 15];
        digits >>= 4;
    }
    key
}

pub(crate) fn put(number: u64, value: &[u8]) -> Vec<u8> {
    message().bytes(1, &key(number)).bytes(2, value).0
}

pub(crate) fn get(number: u64, serializable: bool) -> Vec<u8> {
    message()
        .bytes(1, &key(number))
        .int(7, serializable.into())
        .0
}

/// Lists up to `limit` keys (0 for all), starting at `from`.
pub(crate) fn list(from: &[u8], limit: u64) -> Vec<u8> {
    message()
        .bytes(1, from)
        .bytes(2, PREFIX_END)
        .int(3, limit)
        .0
}

/// An API server's update: put if the mod revision is as expected, or else get.
pub(crate) fn update(number: u64, mod_revision: u64) -> Vec<u8> {
    let compare = message()
        .int(2, 2)
        .bytes(3, &key(number))
        .int(6, mod_revision);
    let success = message().bytes(2, &put(number, VALUE));
    let failure = message().bytes(1, &get(number, false));
    message()
        .bytes(1, &compare.0)
        .bytes(2, &success.0)
        .bytes(3, &failure.0)
        .0
}

fn varint(data: &[u8], at: &mut usize) -> u64 {
    let (mut value, mut shift) = (0, 0);
    loop {
        let byte = data[*at];
        *at += 1;
        value |= ((byte & 0x7f) as u64) << shift;
        shift += 7;
        if byte < 0x80 {
            return value;
        }
    }
}

/// Calls `visit` with each value of a field: a number, or a length and the bytes.
pub(crate) fn each<'a>(data: &'a [u8], field: u64, visit: &mut dyn FnMut(u64, &'a [u8])) {
    let mut at = 0;
    while at < data.len() {
        let (tag, value) = (varint(data, &mut at), varint(data, &mut at));
        let start = at;
        if tag & 7 == 2 {
            at += value as usize;
        }
        if tag >> 3 == field {
            visit(value, &data[start..at]);
        }
    }
}

/// The value of an integer field; 0 if it is absent.
pub(crate) fn int(data: &[u8], field: u64) -> u64 {
    let mut last = 0;
    each(data, field, &mut |value, _| last = value);
    last
}

/// The last value of a length-delimited field; empty if it is absent.
pub(crate) fn bytes(data: &[u8], field: u64) -> &[u8] {
    let mut last = &data[..0];
    each(data, field, &mut |_, value| last = value);
    last
}

/// The revision in a response's header.
pub(crate) fn revision(response: &[u8]) -> u64 {
    int(bytes(response, 1), 3)
}
