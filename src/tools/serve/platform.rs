//! File and signal operations that differ between Unix and Windows. Windows has only those that the
//! client commands need.

pub(super) use system::{EMPTY_FILE, read_exact_at, sync_folder, write_all_at};
#[cfg(unix)]
pub(super) use system::{SignalWaker, is_executable, local_address, mode, reload_flag, set_mode};

#[cfg(unix)]
mod system {
    use mio::net::UnixStream;
    use mio::{Interest, Registry, Token};
    use signal_hook::consts::{SIGHUP, SIGINT, SIGTERM, SIGUSR1, SIGUSR2};
    use socket2::SockAddr;
    use std::ffi::OsString;
    use std::fs::{File, Metadata, Permissions};
    use std::io::{self, Read};
    use std::os::unix::ffi::OsStringExt;
    use std::os::unix::fs::{FileExt, MetadataExt, PermissionsExt};
    use std::path::Path;
    use std::sync::Arc;
    use std::sync::atomic::AtomicBool;

    pub(crate) const EMPTY_FILE: &str = "/dev/null";

    pub(crate) fn is_executable(file: &Metadata) -> bool {
        file.mode() & 0o111 != 0
    }

    pub(crate) fn read_exact_at(file: &File, out: &mut [u8], offset: u64) -> io::Result<()> {
        file.read_exact_at(out, offset)
    }

    pub(crate) fn write_all_at(file: &File, data: &[u8], offset: u64) -> io::Result<()> {
        file.write_all_at(data, offset)
    }

    pub(crate) fn sync_folder(folder: &Path) -> io::Result<()> {
        File::open(folder)?.sync_all()
    }

    /// Returns the permission bits of a file.
    pub(crate) fn mode(file: &Metadata) -> u32 {
        file.mode() & 0o7777
    }

    pub(crate) fn set_mode(file: &Path, mode: u32) -> io::Result<()> {
        std::fs::set_permissions(file, Permissions::from_mode(mode))
    }

    /// Returns the address of a local socket. An initial `@` denotes the abstract namespace.
    pub(crate) fn local_address(name: OsString) -> io::Result<SockAddr> {
        let mut name = name.into_vec();
        if let Some(first @ b'@') = name.first_mut() {
            *first = 0;
        }
        SockAddr::unix(OsString::from_vec(name))
    }

    /// Returns a flag that SIGHUP sets. Also keeps SIGUSR1 and SIGUSR2 from terminating a server
    /// that is still starting.
    pub(crate) fn reload_flag() -> io::Result<Arc<AtomicBool>> {
        let requested = Arc::new(AtomicBool::new(false));
        signal_hook::flag::register(SIGHUP, requested.clone())?;
        for signal in [SIGUSR1, SIGUSR2] {
            signal_hook::flag::register(signal, Arc::default())?;
        }
        Ok(requested)
    }

    /// Interrupts polling when a signal arrives.
    #[derive(Debug)]
    pub(crate) struct SignalWaker(UnixStream);

    impl SignalWaker {
        /// Creates a waker that wakes the event loop on SIGHUP, SIGINT, SIGTERM, SIGUSR1 and
        /// SIGUSR2. SIGUSR1 also sets the `counters` flag to `true`.
        pub(crate) fn new(
            registry: &Registry,
            token: Token,
            counters: Arc<AtomicBool>,
        ) -> io::Result<Self> {
            let (wakes, sender) = std::os::unix::net::UnixStream::pair()?;
            wakes.set_nonblocking(true)?;
            signal_hook::flag::register(SIGUSR1, counters)?;
            for signal in [SIGHUP, SIGINT, SIGTERM, SIGUSR1, SIGUSR2] {
                signal_hook::low_level::pipe::register(signal, sender.try_clone()?)?;
            }
            let mut wakes = UnixStream::from_std(wakes);
            registry.register(&mut wakes, token, Interest::READABLE)?;
            Ok(SignalWaker(wakes))
        }

        pub(crate) fn clear(&mut self) {
            let mut bytes = [0; 64];
            while self.0.read(&mut bytes).is_ok_and(|count| count > 0) {}
        }
    }
}

#[cfg(windows)]
mod system {
    use std::fs::File;
    use std::io::{self, ErrorKind};
    use std::os::windows::fs::FileExt;
    use std::path::Path;

    pub(crate) const EMPTY_FILE: &str = "NUL";

    pub(crate) fn read_exact_at(file: &File, out: &mut [u8], offset: u64) -> io::Result<()> {
        transfer_all(out.len(), |done| file.seek_read(&mut out[done..], offset + done as u64))
    }

    pub(crate) fn write_all_at(file: &File, data: &[u8], offset: u64) -> io::Result<()> {
        transfer_all(data.len(), |done| file.seek_write(&data[done..], offset + done as u64))
    }

    fn transfer_all(
        len: usize,
        mut step: impl FnMut(usize) -> io::Result<usize>,
    ) -> io::Result<()> {
        let mut done = 0;
        while done < len {
            match step(done)? {
                0 => return Err(ErrorKind::UnexpectedEof.into()),
                count => done += count,
            }
        }
        Ok(())
    }

    /// Does nothing, because Windows cannot open a directory as a file.
    pub(crate) fn sync_folder(_: &Path) -> io::Result<()> {
        Ok(())
    }
}
