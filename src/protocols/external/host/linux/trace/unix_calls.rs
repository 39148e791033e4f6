//! The system calls on Unix sockets.
//!
//! Unix sockets are real, but reach only paths in the host's folder, because a service of the real
//! machine could send packets on the program's behalf.

use super::call::{Answer, Call, Outcome, to_bytes, unsupported};
use nix::errno::Errno;
use std::ffi::OsStr;
use std::os::unix::ffi::OsStrExt;
use std::path::Path;

impl Call<'_> {
    /// Fails if `address`, a `sockaddr_un` or empty, is outside the host's folder.
    pub(super) fn check_unix_address(&mut self, address: &[u8]) -> Answer<()> {
        let Some(path) = address.get(2..) else { return Ok(()) };
        let path = OsStr::from_bytes(path.split(|&byte| byte == 0).next().unwrap_or_default());
        if path.is_empty() {
            return self.deny("used an abstract Unix socket", Errno::ENOENT);
        }
        let mut full = Path::new(".").join(path);
        let is_binding = self.number == libc::SYS_bind;
        if is_binding {
            // The socket does not exist yet.
            full.pop();
        }
        let target = self.resolve(libc::AT_FDCWD, &full, 0)?;
        if target.is_some_and(|target| target.path.starts_with(self.folder.root())) {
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
        let result = self.execute_without_blocking(self.number, self.arguments)?;
        if result == i64::from(-libc::EAGAIN) {
            self.wait_for_peer(0)
        } else {
            Ok(Outcome::Return(result))
        }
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
            libc::SO_RCVLOWAT => self.deny("set SO_RCVLOWAT", Errno::ENOPROTOOPT),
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
