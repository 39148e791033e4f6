//! The system calls that wait until all their bytes have been transferred: writes to pipes and sockets,
//! and reads with `MSG_WAITALL`. They proceed in parts, and wait in simulated time in between.

use super::call::{Answer, Buffer, Call, Outcome, to_bytes, total_length, unsupported};
use super::sockets::Protocol;
use super::system::{Progress, Wait};
use nix::errno::Errno;
use std::os::unix::fs::{FileTypeExt, MetadataExt};

/// The number of bytes for which a pipe or socket has room if `poll` reports it as writable.
const ROOM_MIN: u64 = libc::PIPE_BUF as u64;
const WOULD_BLOCK: i64 = -libc::EAGAIN as i64;
/// The position of `flags` among the arguments of `sendto` and `recvfrom`.
const SENDTO_FLAGS: usize = 3;
/// The position of `flags` among the arguments of `sendmsg` and `recvmsg`.
const SENDMSG_FLAGS: usize = 2;
/// The position of `count` among the arguments of `sendfile`.
const SENDFILE_COUNT: usize = 3;

impl Call<'_> {
    /// Handles `write` and `writev`.
    pub(super) fn write_from(&mut self, buffers: &[Buffer]) -> Answer {
        let file = self.metadata(self.arguments[0])?;
        if file.file_type().is_socket() {
            self.send(buffers, [0, 0], [0, 0])
        } else if file.file_type().is_fifo() && self.may_block(0) {
            self.transfer_all(buffers, Call::try_pipe)
        } else if file.len() == 0 && self.is_anonymous("eventfd") && self.may_block(0) {
            match self.execute_without_blocking(self.number, self.arguments)? {
                WOULD_BLOCK => self.wait_for_peer(0),
                result => Ok(Outcome::Return(result)),
            }
        } else if file.is_file() && !self.folder.is_output(&file) {
            self.folder.times.note_write(file.ino(), self.system.now.wall);
            self.modify_file()
        } else {
            Ok(Outcome::PassOn)
        }
    }

    /// Handles a call that writes to a socket of the kernel.
    pub(super) fn write_to_socket(&mut self, buffers: &[Buffer]) -> Answer {
        if self.may_block(self.message_flags()) {
            self.transfer_all(buffers, Call::try_socket)
        } else {
            Ok(Outcome::PassOn)
        }
    }

    /// Receives from a descriptor whose data the kernel holds.
    pub(super) fn receive_from_kernel(&mut self, buffers: &[Buffer]) -> Answer {
        let flags = self.message_flags();
        if flags as i32 & libc::MSG_WAITALL != 0
            && self.may_block(flags)
            && let Some(kind) = self.kernel_option(libc::SO_TYPE)?
            && self.read_int(kind)? == libc::SOCK_STREAM
        {
            if flags as i32 & libc::MSG_PEEK != 0 {
                return unsupported("combined MSG_WAITALL with MSG_PEEK");
            }
            return self.transfer_all(buffers, Call::try_socket);
        }
        self.pass_on_when_readable(flags)
    }

    /// Handles `sendfile`, which may send less than it is asked to.
    pub(super) fn send_file(&mut self) -> Answer {
        let [descriptor, source, _, length, ..] = self.arguments;
        if !self.metadata(source)?.is_file() {
            // The source could block, or supply real random bytes. Programs read it instead.
            Err(Errno::EINVAL.into())
        } else if self.metadata(descriptor)?.is_file() {
            self.modify_file()
        } else if let Some(id) = self.simulated()?
            && self.system.sockets.get(id).protocol != Protocol::Tcp
        {
            unsupported("sent a datagram with sendfile")
        } else if self.may_block(0) && !self.is_ready(descriptor, libc::POLLOUT)? {
            self.wait_for_peer(0)
        } else {
            Ok(Outcome::Return(self.execute_with(SENDFILE_COUNT, length.min(ROOM_MIN))?))
        }
    }

    /// Waits until the call can continue. `done` is the number of bytes that it has transferred.
    pub(super) fn wait_for_peer(&mut self, done: u64) -> Answer {
        let option = if self.is_receiving() { libc::SO_RCVTIMEO } else { libc::SO_SNDTIMEO };
        let wait = self.wait_on_descriptor(option)?;
        match done {
            0 => self.wait(wait, WOULD_BLOCK),
            _ => self.wait(Wait { progress: Progress::Transferred(done), ..wait }, done as i64),
        }
    }

    /// Calls `attempt` until `buffers` are transferred. `attempt` gets the number of bytes done so
    /// far, transfers more without blocking, and returns the raw result.
    fn transfer_all(
        &mut self,
        buffers: &[Buffer],
        attempt: fn(&mut Self, &[Buffer], u64) -> Answer<i64>,
    ) -> Answer {
        let mut done = match self.repeated {
            Some(Wait { progress: Progress::Transferred(count), .. }) => count,
            _ => 0,
        };
        loop {
            match attempt(self, buffers, done)? {
                WOULD_BLOCK => return self.wait_for_peer(done),
                error @ ..0 if done == 0 => return Ok(Outcome::Return(error)),
                // At the end of the stream, or on an error after some bytes, the call returns its count.
                ..=0 => break,
                count => done += count as u64,
            }
            if done == total_length(buffers) {
                break;
            }
            // The other end has to run before the rest can follow.
            self.system.wake_all();
        }
        Ok(Outcome::Return(done as i64))
    }

    fn try_pipe(&mut self, buffers: &[Buffer], done: u64) -> Answer<i64> {
        let descriptor = self.arguments[0];
        let fits = total_length(buffers) <= ROOM_MIN && self.is_ready(descriptor, libc::POLLOUT)?;
        // A broken pipe raises `SIGPIPE`, after which no further call can be executed.
        if fits || self.is_ready(descriptor, libc::POLLERR)? {
            return Ok(self.process.tracee.execute(self.number, &self.arguments)?);
        }
        if done == 0 {
            return self.execute_without_blocking(self.number, self.arguments);
        }
        let [address, length] = next_part(buffers, done);
        self.execute_without_blocking(libc::SYS_write, [descriptor, address, length, 0, 0, 0])
    }

    fn try_socket(&mut self, buffers: &[Buffer], done: u64) -> Answer<i64> {
        let [descriptor, list, count, ..] = self.arguments;
        let flags = self.message_flags() | libc::MSG_DONTWAIT as u64;
        // The first attempt has the whole message, with its address and control data.
        match (self.number, done) {
            (libc::SYS_sendto | libc::SYS_recvfrom, 0) => self.execute_with(SENDTO_FLAGS, flags),
            (libc::SYS_sendmsg | libc::SYS_recvmsg, 0) => self.execute_with(SENDMSG_FLAGS, flags),
            (libc::SYS_writev, 0) => {
                // `writev` takes no flags, so its buffers go into an otherwise empty `msghdr`.
                let header = self.stage(&to_bytes(&[0, 0, list, count, 0, 0, 0]))?;
                Ok(self.process.tracee.execute(libc::SYS_sendmsg, &[descriptor, header, flags])?)
            }
            _ => {
                let [address, length] = next_part(buffers, done);
                let number =
                    if self.is_receiving() { libc::SYS_recvfrom } else { libc::SYS_sendto };
                Ok(self.process.tracee.execute(number, &[descriptor, address, length, flags])?)
            }
        }
    }

    fn is_receiving(&self) -> bool {
        matches!(self.number, libc::SYS_recvfrom | libc::SYS_recvmsg)
    }

    /// Returns the `MSG_` flags of the call.
    pub(super) fn message_flags(&self) -> u64 {
        match self.number {
            libc::SYS_sendto | libc::SYS_recvfrom => self.arguments[SENDTO_FLAGS],
            libc::SYS_sendmsg | libc::SYS_recvmsg => self.arguments[SENDMSG_FLAGS],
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
