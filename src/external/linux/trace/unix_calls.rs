//! The system calls on Unix sockets.
//!
//! Unix sockets are real, but reach only paths in the host's folder, because a service of the real
//! machine could send packets on the program's behalf.

use super::call::{Answer, Buffer, Call, Outcome, to_bytes, total_length, unsupported};
use nix::errno::Errno;
use std::ffi::OsStr;
use std::os::unix::ffi::OsStrExt;

/// The most that a call can wait for with `MSG_WAITALL`. The bytes must fit into the socket at once.
const WAITALL_BYTES_MAX: u64 = 128 << 10;

impl Call<'_> {
    /// Fails if `address`, a `sockaddr_un` or empty, is outside the host's folder.
    pub(super) fn check_unix_address(&mut self, address: &[u8]) -> Answer<()> {
        let Some(path) = address.get(2..) else { return Ok(()) };
        let path = OsStr::from_bytes(path.split(|&byte| byte == 0).next().unwrap_or_default());
        if path.is_empty() {
            return self.deny("used an abstract Unix socket", Errno::ENOENT);
        }
        let mut full = self.process.tracee.locate(libc::AT_FDCWD, path.as_ref());
        let is_binding = self.number == libc::SYS_bind;
        if is_binding {
            // The socket does not exist yet.
            full.pop();
        }
        if full.canonicalize().is_ok_and(|path| path.starts_with(self.folder.root())) {
            Ok(())
        } else if is_binding {
            let what = format!("bound {}, which is not in the host's folder", path.display());
            self.deny(&what, Errno::ENOENT)
        } else {
            // The simulated host does not run that service, such as syslog.
            Err(Errno::ENOENT.into())
        }
    }

    /// Handles `connect`, which waits while the listener's backlog is full.
    pub(super) fn connect_unix(&mut self, address: &[u8]) -> Answer {
        self.check_unix_address(address)?;
        if !self.may_block(0) {
            return Ok(Outcome::PassOn);
        }
        self.set_blocking(self.arguments[0], false)?;
        let result = self.process.tracee.execute(self.number, &self.arguments)?;
        self.set_blocking(self.arguments[0], true)?;
        match result == i64::from(-libc::EAGAIN) {
            true => self.wait_for_room(0),
            false => Ok(Outcome::Return(result)),
        }
    }

    /// Receives from a descriptor whose data the kernel holds. `flags` are the call's `MSG_` flags.
    pub(super) fn receive_from_kernel(&mut self, buffers: &[Buffer], flags: u64) -> Answer {
        let descriptor = self.arguments[0];
        if flags as i32 & libc::MSG_WAITALL != 0
            && self.may_block(flags)
            && let Some(kind) = self.kernel_option(libc::SO_TYPE)?
            && self.read_int(kind)? == libc::SOCK_STREAM
            && !self.is_ready(descriptor, libc::POLLRDHUP)?
        {
            if total_length(buffers) > WAITALL_BYTES_MAX {
                let what = format!("waited for over {WAITALL_BYTES_MAX} bytes with MSG_WAITALL");
                return unsupported(&what);
            }
            let count = self.stage(&[0; 4])?;
            self.execute(libc::SYS_ioctl, &[descriptor, libc::FIONREAD, count])?;
            if (self.read_int(count)? as u64) < total_length(buffers) {
                return self.wait_for_input();
            }
        }
        self.pass_on_when_readable(flags)
    }

    /// Asks the kernel for an option of the socket in the first argument. Returns the address of the
    /// value in the process, or `None` if the descriptor is not a socket.
    pub(super) fn kernel_option(&mut self, name: i32) -> Answer<Option<u64>> {
        const VALUE_BYTES: u64 = 16;
        let value = self.stage(&to_bytes(&[0, 0, VALUE_BYTES]))?;
        let arguments =
            [self.arguments[0], libc::SOL_SOCKET as u64, name as u64, value, value + VALUE_BYTES];
        Ok((self.process.tracee.execute(libc::SYS_getsockopt, &arguments)? == 0).then_some(value))
    }

    pub(super) fn set_unix_option(&mut self) -> Answer {
        match self.arguments[2] as i32 {
            libc::SO_PASSCRED => unsupported("asked for the credentials of senders (SO_PASSCRED)"),
            libc::SO_TIMESTAMP | libc::SO_TIMESTAMPNS | libc::SO_TIMESTAMPING => {
                self.deny("asked for time stamps (SO_TIMESTAMP)", Errno::ENOPROTOOPT)
            }
            _ => Ok(Outcome::PassOn),
        }
    }

    pub(super) fn get_unix_option(&mut self) -> Answer {
        let [_, _, name, value, length, _] = self.arguments;
        if name as i32 != libc::SO_PEERCRED || self.read_int(length)? < 4 {
            return Ok(Outcome::PassOn);
        }
        self.execute_unchanged()?;
        // A `ucred` begins with the process ID.
        self.translate_id(value)
    }
}
