//! Compares the estimated memory of a run with the memory of this computer, before the run starts.

use super::exit::{Exit, report_fatal};
use winstorm_base::figures::grouped;
use winstorm_explore::threads;
use winstorm_language::values;
use winstorm_scenario::MemoryEstimate;

/// The environment variable that replaces the detected amount of memory.
const VARIABLE: &str = "WINSTORM_MEMORY";
const MEGABYTE: u64 = 1 << 20;
const GIGABYTE: u64 = 1 << 30;

/// The memory that this process may use.
#[derive(Copy, Clone)]
struct Capacity {
    bytes: u64,
    /// The words that introduce the amount, such as `this computer has`.
    source: &'static str,
}

/// Returns the number of runs to execute in parallel: `requested`, or else one for each processor,
/// as far as the memory allows, and no more than the total number of `runs`.
///
/// Prints an error and fails if the requested runs, or a single one, would not fit.
pub(crate) fn jobs(
    need: MemoryEstimate,
    requested: Option<usize>,
    runs: u64,
) -> Result<usize, Exit> {
    let wanted =
        requested.unwrap_or_else(threads).min(runs.max(1).try_into().unwrap_or(usize::MAX));
    let Some(capacity) = capacity()? else { return Ok(wanted) };
    let fitting = usize::try_from(capacity.bytes / need.bytes).unwrap_or(usize::MAX);
    if fitting >= wanted {
        return Ok(wanted);
    }
    if fitting == 0 {
        return Err(report_fatal(shortage(need, capacity)));
    }
    let each = size(need.bytes);
    let Capacity { bytes, source } = capacity;
    let reason = format!("each run needs about {each} of memory, and {source} {}", size(bytes));
    if let Some(requested) = requested {
        return Err(report_fatal(format_args!(
            "--jobs {requested}: {reason}; use --jobs {fitting}"
        )));
    }
    noteln!("note: running {fitting} at a time instead of {wanted}, because {reason}");
    Ok(fitting)
}

/// Prints an error and fails if a run would not fit in memory.
pub(crate) fn ensure_fits(need: MemoryEstimate) -> Result<(), Exit> {
    jobs(need, None, 1).map(drop)
}

/// Prints a warning if a run would not fit in memory.
pub(crate) fn warn_unless_fits(need: MemoryEstimate) -> Result<(), Exit> {
    if let Some(capacity) = capacity()?.filter(|capacity| capacity.bytes < need.bytes) {
        noteln!("warning: {}", shortage(need, capacity));
    }
    Ok(())
}

/// Returns the memory that this process may use, in bytes, if it is known.
pub(crate) fn available() -> Result<Option<u64>, Exit> {
    Ok(capacity()?.map(|capacity| capacity.bytes))
}

fn shortage(need: MemoryEstimate, Capacity { bytes, source }: Capacity) -> String {
    let part = need.largest;
    let note = if part.count > 1 && part.bytes() >= MEGABYTE {
        let count = grouped(part.count);
        format!(
            "= note: the largest part of this estimate is {} for {count} {}\n  ",
            size(part.bytes()),
            part.what
        )
    } else {
        String::new()
    };
    format!(
        "a run of this scenario needs about {} of memory, but {source} {}\n  {note}\
         = help: make the scenario smaller, or set the environment variable {VARIABLE} to {}GB to \
         try it anyway, at the risk of running out of memory",
        size(need.bytes),
        size(bytes),
        need.bytes.div_ceil(GIGABYTE),
    )
}

/// Formats a number of bytes, as in `350 MB` or `3.5 GB`.
fn size(bytes: u64) -> String {
    match bytes / GIGABYTE {
        0 => format!("{} MB", bytes / MEGABYTE),
        1..100 => format!("{:.1} GB", bytes as f64 / GIGABYTE as f64),
        gigabytes => format!("{} GB", grouped(gigabytes)),
    }
}

/// Returns the lowest limit on memory, or `None` if none is known. Fails if [`VARIABLE`] is invalid.
fn capacity() -> Result<Option<Capacity>, Exit> {
    let Some(text) = std::env::var_os(VARIABLE).filter(|text| !text.is_empty()) else {
        return Ok(detect());
    };
    let text = text.to_string_lossy();
    let bytes = values::size(&text).map_err(|error| {
        usage_error!("{VARIABLE}={text}: {}; expected a size such as 16GB", error.why)
    })?;
    Ok(Some(Capacity { bytes, source: "WINSTORM_MEMORY allows" }))
}

#[cfg(target_os = "linux")]
fn detect() -> Option<Capacity> {
    linux_capacity(&|path| std::fs::read_to_string(path).unwrap_or_default())
}

/// Finds the limits of Linux in the files that `read` returns. A missing file is empty.
#[cfg(target_os = "linux")]
fn linux_capacity(read: &dyn Fn(&str) -> String) -> Option<Capacity> {
    let number_after = |path: &str, label: &str| -> Option<u64> {
        let text = read(path);
        text.lines()
            .find_map(|line| line.strip_prefix(label)?.split_whitespace().next()?.parse().ok())
    };
    let mut limits = vec![
        (number_after("/proc/meminfo", "MemTotal:").map(|kb| kb << 10), "this computer has"),
        (number_after("/proc/self/limits", "Max address space"), "`ulimit -v` allows"),
        (number_after("/proc/self/limits", "Max data size"), "`ulimit -d` allows"),
    ];
    // Containers and job schedulers limit a control group, which may be an ancestor of ours.
    for line in read("/proc/self/cgroup").lines() {
        let (root, file, group) = match Vec::from_iter(line.splitn(3, ':'))[..] {
            [_, "", group] => ("/sys/fs/cgroup", "memory.max", group),
            [_, "memory", group] => ("/sys/fs/cgroup/memory", "memory.limit_in_bytes", group),
            _ => continue,
        };
        for group in std::path::Path::new(group).ancestors() {
            let limit = number_after(&format!("{root}{}", group.join(file).display()), "");
            limits.push((limit, "the container or job is limited to"));
        }
    }
    let (bytes, source) =
        limits.into_iter().filter_map(|(limit, source)| Some((limit?, source))).min()?;
    Some(Capacity { bytes, source })
}

#[cfg(not(any(windows, target_os = "linux")))]
fn detect() -> Option<Capacity> {
    None
}

#[cfg(windows)]
#[expect(unsafe_code, reason = "the standard library does not report the amount of memory")]
fn detect() -> Option<Capacity> {
    use windows_sys::Win32::System::SystemInformation::{GlobalMemoryStatusEx, MEMORYSTATUSEX};

    let length = size_of::<MEMORYSTATUSEX>() as u32;
    let mut status = MEMORYSTATUSEX { dwLength: length, ..MEMORYSTATUSEX::default() };
    // SAFETY: `status` is writable, and `dwLength` holds its size.
    let is_known = unsafe { GlobalMemoryStatusEx(&mut status) } != 0;
    is_known.then_some(Capacity { bytes: status.ullTotalPhys, source: "this computer has" })
}

#[cfg(target_os = "linux")]
#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_lowest_limit_of_linux_counts() {
        let mut files = Vec::new();
        let mut lowest_with = |more: &[(&'static str, &'static str)]| {
            files.extend_from_slice(more);
            let read = |path: &str| {
                files.iter().rfind(|file| file.0 == path).map_or("", |file| file.1).into()
            };
            linux_capacity(&read).map(|capacity| capacity.bytes)
        };
        assert_eq!(lowest_with(&[]), None);
        let unlimited = [
            ("/proc/meminfo", "MemTotal:       8 kB\nMemFree:  1 kB\n"),
            ("/proc/self/limits", "Max address space   unlimited   unlimited   bytes\n"),
            ("/proc/self/cgroup", "4:memory:/job\n0::/job/step\n"),
            ("/sys/fs/cgroup/job/step/memory.max", "max\n"),
        ];
        assert_eq!(lowest_with(&unlimited), Some(8192));
        assert_eq!(lowest_with(&[("/sys/fs/cgroup/job/memory.max", "7000\n")]), Some(7000));
        let version_1 = ("/sys/fs/cgroup/memory/memory.limit_in_bytes", "6000\n");
        assert_eq!(lowest_with(&[version_1]), Some(6000));
        let ulimit = ("/proc/self/limits", "Max address space   5000   unlimited   bytes\n");
        assert_eq!(lowest_with(&[ulimit]), Some(5000));
    }
}
