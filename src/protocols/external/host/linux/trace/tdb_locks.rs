//! Makes the record locks of Samba's database library, TDB, succeed without a system call.
//!
//! A WINS server with 200 clients locks records 250 times per simulated second. Even a call that the
//! filter skips would cost more than half as much as a real lock. This module points the library's
//! import of `fcntl` to a stub, which overwrites the unused end of the library's last page of code.

use super::tracee::Tracee;
use elf::ElfBytes;
use elf::abi::{PF_X, PT_LOAD, SHT_RELA};
use elf::endian::LittleEndian;

const PAGE_BYTES: u64 = 4096;

/// The machine code of the stub. The address of the real `fcntl` follows it.
const STUB: &[&[u8]] = &[
    b"\x8d\x46\xfa",             // lea eax, [rsi - F_SETLK]
    b"\x83\xf8\x01\x77\x03",     // cmp eax, F_SETLKW - F_SETLK; ja over the next line
    b"\x31\xc0\xc3",             // xor eax, eax; ret
    b"\xff\x25\x00\x00\x00\x00", // jmp [rip]
];

/// Patches the library in the process. Returns `None`, and leaves the locks to the kernel, if the
/// process has no such library or its layout is unknown.
pub(super) fn skip(tracee: &Tracee) -> Option<()> {
    // Samba's own builds call the library `libtdb-private-samba.so`.
    let first = tracee.mappings().into_iter().find(|mapping| {
        mapping.path.contains("/libtdb.so") || mapping.path.contains("/libtdb-private")
    })?;
    let bytes = std::fs::read(&first.path).ok()?;
    let library = ElfBytes::<LittleEndian>::minimal_parse(&bytes).ok()?;
    let import = first.addresses.start + import_of_fcntl(&library)?;
    let mut real = [0; 8];
    tracee.read(import, &mut real).ok()?;
    let stub = [&STUB.concat()[..], &real].concat();

    let mut segments = library.segments()?.iter();
    let code = segments.find(|segment| segment.p_type == PT_LOAD && segment.p_flags & PF_X != 0)?;
    let end = first.addresses.start + code.p_vaddr + code.p_memsz;
    if end + stub.len() as u64 > end.next_multiple_of(PAGE_BYTES) {
        return None;
    }
    tracee.write(end, &stub).ok()?;
    tracee.write(import, &end.to_le_bytes()).ok()
}

/// Returns the offset at which the loader stores the address of `fcntl` for `library`.
fn import_of_fcntl(library: &ElfBytes<'_, LittleEndian>) -> Option<u64> {
    let (symbols, names) = library.dynamic_symbol_table().ok()??;
    for section in library.section_headers()?.iter().filter(|section| section.sh_type == SHT_RELA) {
        for relocation in library.section_data_as_relas(&section).ok()? {
            let symbol = symbols.get(relocation.r_sym as usize).ok()?;
            if matches!(names.get(symbol.st_name as usize), Ok("fcntl" | "fcntl64")) {
                return Some(relocation.r_offset);
            }
        }
    }
    None
}
