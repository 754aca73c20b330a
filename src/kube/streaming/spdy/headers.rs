//! Header blocks. All blocks in one direction form a single zlib stream with a preset dictionary.

use flate2::{Decompress, FlushDecompress};

use super::dictionary;

/// A zlib header that announces the dictionary by its Adler-32.
const ZLIB_HEADER: [u8; 6] = [0x78, 0xf9, 0xe3, 0xc6, 0xa7, 0xc2];
const MAX_BLOCK_BYTES: usize = 64 << 10;

/// An uncompressed deflate block.
fn stored_block(data: &[u8]) -> Vec<u8> {
    let length = data.len() as u16;
    [
        &[0][..],
        &length.to_le_bytes(),
        &(!length).to_le_bytes(),
        data,
    ]
    .concat()
}

/// Doesn't compress: the blocks have a few dozen bytes.
#[derive(Default)]
pub(super) struct Encoder {
    started: bool,
}

impl Encoder {
    pub(super) fn encode(&mut self, headers: &[(&str, &str)]) -> Vec<u8> {
        let mut plain = (headers.len() as u32).to_be_bytes().to_vec();
        for text in headers.iter().flat_map(|(name, value)| [name, value]) {
            plain.extend((text.len() as u32).to_be_bytes());
            plain.extend(text.as_bytes());
        }
        let mut block = Vec::new();
        if !std::mem::replace(&mut self.started, true) {
            block.extend(ZLIB_HEADER);
        }
        block.extend(plain.chunks(u16::MAX.into()).flat_map(stored_block));
        // A sync flush.
        block.extend(stored_block(&[]));
        block
    }
}

pub(super) struct Decoder(Decompress);

impl Decoder {
    pub(super) fn new() -> Self {
        Self(Decompress::new(false))
    }

    /// `None` if the block is malformed or too large.
    pub(super) fn decode(&mut self, mut block: &[u8]) -> Option<Vec<(String, String)>> {
        if self.0.total_in() == 0 {
            // flate2's Rust backend can't preset a dictionary, but inflating it has the same effect.
            self.inflate(&stored_block(&dictionary::bytes()))?;
            block = block.get(2..)?.strip_prefix(&ZLIB_HEADER[2..])?;
        }
        let plain = self.inflate(block)?;
        let (count, mut rest) = plain.split_first_chunk()?;
        let mut text = || {
            let (length, after) = rest.split_first_chunk()?;
            let (text, after) = after.split_at_checked(u32::from_be_bytes(*length) as usize)?;
            rest = after;
            String::from_utf8(text.to_vec()).ok()
        };
        (0..u32::from_be_bytes(*count))
            .map(|_| Some((text()?, text()?)))
            .collect()
    }

    fn inflate(&mut self, input: &[u8]) -> Option<Vec<u8>> {
        let mut plain = Vec::with_capacity(MAX_BLOCK_BYTES);
        self.0
            .decompress_vec(input, &mut plain, FlushDecompress::Sync)
            .ok()?;
        (plain.len() < MAX_BLOCK_BYTES).then_some(plain)
    }
}
