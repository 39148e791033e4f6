//! Makes a process read simulated time without a system call.
//!
//! The C library reads the clocks through the vDSO, a small library that the kernel maps into every
//! process; see vdso(7). This module redirects the functions in the process's private copy to stubs
//! that read a table. The stubs and the table overwrite the section headers, which no loader needs.

use super::tracee::Tracee;
use elf::ElfBytes;
use elf::endian::LittleEndian;
use std::io;
use winstorm_base::Now;

const PAGE_BYTES: usize = 4096;
/// The table has a `timespec` for each of 16 clock IDs, and then a `timeval`.
const TABLE_BYTES: u64 = 17 * 16;
const STUB_BYTES: u64 = 48;

/// The machine code of each replaced function. On entry, `rax` points to the table.
const STUBS: [(&str, &[&[u8]]); 5] = [
    (
        "__vdso_clock_gettime",
        &[
            b"\x83\xe7\x0f",     // and edi, 15
            b"\xc1\xe7\x04",     // shl edi, 4
            b"\x0f\x10\x04\x38", // movups xmm0, [rax + rdi]
            b"\x0f\x11\x06",     // movups [rsi], xmm0
            b"\x31\xc0\xc3",     // xor eax, eax; ret
        ],
    ),
    (
        "__vdso_gettimeofday",
        &[
            b"\x0f\x10\x80\x00\x01\x00\x00", // movups xmm0, [rax + 256]
            b"\x31\xc0",                     // xor eax, eax
            b"\x48\x85\xff\x74\x03",         // test rdi, rdi; jz over the next instruction
            b"\x0f\x11\x07",                 // movups [rdi], xmm0
            b"\x48\x85\xf6\x74\x03",         // test rsi, rsi; jz over the next instruction
            b"\x48\x89\x06\xc3",             // mov [rsi], rax; ret
        ],
    ),
    (
        "__vdso_time",
        &[
            b"\x48\x8b\x00",         // mov rax, [rax]
            b"\x48\x85\xff\x74\x03", // test rdi, rdi; jz over the next instruction
            b"\x48\x89\x07\xc3",     // mov [rdi], rax; ret
        ],
    ),
    ("__vdso_getcpu", &[b"\xb8\x35\x01\x00\x00\x0f\x05\xc3"]), // mov eax, SYS_getcpu; syscall; ret
    // The C library falls back to the system call.
    ("__vdso_getrandom", &[b"\x48\xc7\xc0\xda\xff\xff\xff\xc3"]), // mov rax, -ENOSYS; ret
];

/// Patches the vDSO at `base`, and returns the address of the table for [`set_time`].
pub(super) fn patch(tracee: &Tracee, base: u64) -> io::Result<u64> {
    let unknown = || io::Error::other("the kernel's vDSO has an unknown layout");
    // The size is not stated anywhere, so read pages until the section headers are complete.
    let mut image = Vec::new();
    while ElfBytes::<LittleEndian>::minimal_parse(&image).is_err() {
        image.resize(image.len() + PAGE_BYTES, 0);
        tracee.read(base, &mut image).map_err(|_| unknown())?;
    }
    let file = ElfBytes::<LittleEndian>::minimal_parse(&image).map_err(|_| unknown())?;
    let (symbols, names) = file.dynamic_symbol_table().ok().flatten().ok_or_else(unknown)?;
    let table = base + file.ehdr.e_shoff;
    if u64::from(file.ehdr.e_shnum * file.ehdr.e_shentsize)
        < TABLE_BYTES + STUB_BYTES * STUBS.len() as u64
    {
        return Err(unknown());
    }
    for (index, (name, code)) in (0..).zip(STUBS) {
        let symbol = symbols
            .iter()
            .find(|symbol| names.get(symbol.st_name as usize).is_ok_and(|found| found == name));
        let Some(entry) = symbol.map(|symbol| base + symbol.st_value) else { continue };
        let stub = table + TABLE_BYTES + index * STUB_BYTES;
        let load_table = relative(b"\x48\x8d\x05", stub, table); // lea rax, [table]
        tracee.write(stub, &[load_table, code.concat()].concat())?;
        tracee.write(entry, &relative(b"\xe9", entry, stub))?; // jmp stub
    }
    Ok(table)
}

/// Sets the time that the process reads from now on.
pub(super) fn set_time(tracee: &Tracee, table: u64, now: Now) {
    let clocks = (0..16).map(|clock| timespec(reading(clock, now))).chain([timeval(now.wall.0)]);
    // This fails only if the process has been killed, which its next stop reports.
    _ = tracee.write(table, &Vec::from_iter(clocks.flatten().flat_map(u64::to_le_bytes)));
}

/// Returns the reading of a clock in nanoseconds. Programs use no simulated processor time.
pub(super) fn reading(clock: i32, now: Now) -> u64 {
    use libc::*;
    match clock {
        CLOCK_REALTIME | CLOCK_REALTIME_COARSE | CLOCK_REALTIME_ALARM | CLOCK_TAI => now.wall.0,
        CLOCK_PROCESS_CPUTIME_ID | CLOCK_THREAD_CPUTIME_ID => 0,
        _ => now.time.0,
    }
}

pub(super) fn timespec(nanos: u64) -> [u64; 2] {
    [nanos / 1_000_000_000, nanos % 1_000_000_000]
}

pub(super) fn timeval(nanos: u64) -> [u64; 2] {
    [nanos / 1_000_000_000, nanos % 1_000_000_000 / 1000]
}

/// Encodes an instruction at the address `at` whose operand is the distance to `target`.
fn relative(opcode: &[u8], at: u64, target: u64) -> Vec<u8> {
    let distance = target.wrapping_sub(at + opcode.len() as u64 + 4) as u32;
    [opcode, &distance.to_le_bytes()].concat()
}
