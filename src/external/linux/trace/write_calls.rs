//! The system calls that write. A write to a full pipe or socket waits in simulated time.

use super::call::{Answer, Buffer, Call, Outcome, to_bytes, total_length};
use super::system::{Progress, Wait};
use std::os::unix::fs::FileTypeExt;

/// The number of bytes for which a pipe or socket has room if `poll` reports it as writable.
const ROOM_MIN: u64 = libc::PIPE_BUF as u64;
const WOULD_BLOCK: i64 = -libc::EAGAIN as i64;

impl Call<'_> {
    /// Handles `write` and `writev`.
    pub(super) fn write_from(&mut self, buffers: &[Buffer]) -> Answer {
        let file = self.metadata(self.arguments[0])?;
        if file.file_type().is_socket() {
            self.write_to_socket(buffers)
        } else if file.file_type().is_fifo() && self.may_block(0) {
            self.write_all(buffers, Call::try_pipe)
        } else if file.is_file() && !self.folder.is_output(&file) {
            self.modify_file()
        } else {
            Ok(Outcome::PassOn)
        }
    }

    /// Handles a call that writes to a socket of the kernel.
    pub(super) fn write_to_socket(&mut self, buffers: &[Buffer]) -> Answer {
        match self.may_block(self.send_flags()) {
            true => self.write_all(buffers, Call::try_socket),
            false => Ok(Outcome::PassOn),
        }
    }

    /// Handles `sendfile`, which may send less than it is asked to.
    pub(super) fn send_file(&mut self) -> Answer {
        let [descriptor, _, _, length, ..] = self.arguments;
        if self.metadata(descriptor)?.is_file() {
            self.modify_file()
        } else if self.may_block(0) && !self.is_ready(descriptor, libc::POLLOUT)? {
            self.wait_for_room(0)
        } else {
            Ok(Outcome::Return(self.execute_with(3, length.min(ROOM_MIN))?))
        }
    }

    /// Waits until more can be written. `written` is the number of bytes that the call has written.
    pub(super) fn wait_for_room(&mut self, written: u64) -> Answer {
        let wait = self.wait_on_descriptor(libc::SO_SNDTIMEO)?;
        match written {
            0 => self.wait(wait, WOULD_BLOCK),
            _ => self.wait(Wait { progress: Progress::Written(written), ..wait }, written as i64),
        }
    }

    /// Calls `attempt` until `buffers` are written. `attempt` gets the number of bytes written so
    /// far, writes more without blocking, and returns the raw result.
    fn write_all(
        &mut self,
        buffers: &[Buffer],
        attempt: fn(&mut Self, &[Buffer], u64) -> Answer<i64>,
    ) -> Answer {
        let mut written = match self.repeated {
            Some(Wait { progress: Progress::Written(count), .. }) => count,
            _ => 0,
        };
        loop {
            match attempt(self, buffers, written)? {
                WOULD_BLOCK => return self.wait_for_room(written),
                error @ ..0 if written == 0 => return Ok(Outcome::Return(error)),
                ..=0 => break,
                count => written += count as u64,
            }
            if written == total_length(buffers) {
                break;
            }
            // The reader has to run before the rest fits.
            self.system.wake_all();
        }
        Ok(Outcome::Return(written as i64))
    }

    fn try_pipe(&mut self, buffers: &[Buffer], written: u64) -> Answer<i64> {
        let descriptor = self.arguments[0];
        if !self.is_ready(descriptor, libc::POLLOUT)? {
            return Ok(WOULD_BLOCK);
        }
        let tracee = &mut self.process.tracee;
        if total_length(buffers) <= ROOM_MIN {
            // A write of this size must not be split; see pipe(7).
            return Ok(tracee.execute(self.number, &self.arguments)?);
        }
        let [address, length] = next_part(buffers, written);
        Ok(tracee.execute(libc::SYS_write, &[descriptor, address, length.min(ROOM_MIN)])?)
    }

    fn try_socket(&mut self, buffers: &[Buffer], written: u64) -> Answer<i64> {
        let [descriptor, list, count, ..] = self.arguments;
        let flags = self.send_flags() | libc::MSG_DONTWAIT as u64;
        // The first attempt has the whole message, with its address and control data.
        match (self.number, written) {
            (libc::SYS_sendto, 0) => self.execute_with(3, flags),
            (libc::SYS_sendmsg, 0) => self.execute_with(2, flags),
            (libc::SYS_writev, 0) => {
                let header = self.stage(&to_bytes(&[0, 0, list, count, 0, 0, 0]))?;
                Ok(self.process.tracee.execute(libc::SYS_sendmsg, &[descriptor, header, flags])?)
            }
            _ => {
                let [address, length] = next_part(buffers, written);
                let arguments = [descriptor, address, length, flags];
                Ok(self.process.tracee.execute(libc::SYS_sendto, &arguments)?)
            }
        }
    }

    /// Returns the `MSG_` flags of the call.
    fn send_flags(&self) -> u64 {
        match self.number {
            libc::SYS_sendto => self.arguments[3],
            libc::SYS_sendmsg => self.arguments[2],
            _ => 0,
        }
    }
}

/// Returns the rest of the buffer that contains the byte at `offset`, or an empty buffer.
fn next_part(buffers: &[Buffer], mut offset: u64) -> Buffer {
    for &[address, length] in buffers {
        if offset < length {
            return [address + offset, length - offset];
        }
        offset -= length;
    }
    [0, 0]
}
