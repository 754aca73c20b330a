//! Reads a zstd stream. A layer may have many frames, with metadata between them.

use std::io::{self, BufRead, Read};

use ruzstd::decoding::errors::{FrameDecoderError, ReadFrameHeaderError::SkipFrame};
use ruzstd::decoding::{BlockDecodingStrategy::UptoBlocks, FrameDecoder};

pub(crate) const MAGIC: &[u8] = &[0x28, 0xb5, 0x2f, 0xfd];

pub(crate) struct Decoder<R>(pub R, pub FrameDecoder);

impl<R: BufRead> Read for Decoder<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let Self(source, frame) = self;
        while frame.can_collect() == 0 {
            let step = match frame.is_finished() {
                false => frame.decode_blocks(&mut *source, UptoBlocks(1)).map(drop),
                true if source.fill_buf()?.is_empty() => return Ok(0),
                true => frame.reset(&mut *source),
            };
            match step {
                Err(FrameDecoderError::ReadFrameHeaderError(SkipFrame { length, .. })) => {
                    io::copy(&mut source.take(length.into()), &mut io::sink())?;
                }
                other => other.map_err(io::Error::other)?,
            }
        }
        frame.read(buffer)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn frames_are_joined_and_a_cut_one_is_an_error() {
        let frame = |letter| [MAGIC, &[0x20, 1, 9, 0, 0, letter]].concat();
        let skipped = vec![0x50, 0x2a, 0x4d, 0x18, 1, 0, 0, 0, b'x'];
        let stream = [frame(b'a'), skipped, frame(b'b')].concat();
        let read = |bytes| io::read_to_string(Decoder(bytes, FrameDecoder::new()));
        assert_eq!(read(&stream[..]).unwrap(), "ab");
        assert!(read(&stream[..stream.len() - 1]).is_err());
    }
}
