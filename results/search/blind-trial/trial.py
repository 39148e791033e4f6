#!/usr/bin/env python3
"""Repeats the blind trial. Apply bugs.diff, build a release, and run this from the root of the repository.

    trial.py validate [BUG...]   checks each bug with a hand-placed fault
    trial.py trial [BUG...]      runs the search, and then random seeds for ten times its processor time
    trial.py harder BUG...       runs the search with --exhaustive and with --depth 2
"""
import json, os, re, shutil, signal, subprocess, sys, time
from pathlib import Path

HERE = Path(__file__).resolve().parent
WINSTORM = "target/release/winstorm"
OUT = Path("out/blind-trial")


def cut(host, at):
    return f'at = "{at}"\npower_cut = {{ hosts = "{host}", writes = "lost" }}\nlasts = "30s"'


def cut_after(host, event, at, delay, nth=1):
    return cut(host, at) + f'\nwhen = {{ {event}, nth = {nth}, delay = "{delay}" }}'


def drop(kind, at="0s"):
    return f'at = "{at}"\ndrop_message = {{ kind = "{kind}", nth = 1 }}'


def write(kind):
    return f'disk_write = {{ kind = "{kind}" }}'


def message(kind):
    return f'message = {{ kind = "{kind}" }}'


# For each bug: the shipped scenario, its settings, and the hand-placed fault as a function of a delay.
BUGS = {
    1: ("kb/Q187714", ['host.wins-old.wins={commit="strict"}'],
        lambda d: cut_after("wins-old", message("registration accepted").replace(" }", ', from = "wins-old" }'),
                            "34s", d)),
    2: ("wins/restored-image", [], lambda d: cut_after("branch", write("WINS database"), "0s", d)),
    3: ("kb/Q173519", [], lambda d: drop("registration refused")),
    4: ("dhcp/p-node-by-mistake", [],
        lambda d: cut_after("dhcp-1", write("DHCP database"), "1d 08:01", d).replace("lost", "kept")),
    5: ("dhcp/server-dies", ["vary.servers=split scope"],
        lambda d: cut_after("dhcp-1", write("DHCP database"), "01:00", d)),
    6: ("dhcp/new-wins-by-option-44", [], lambda d: drop("DHCPACK", "10:00")),
    7: ("cluster/crash-loses-last-change", ["cluster.mars.checkpoint_save_delay=500ms"],
        lambda d: cut_after("quorum-owner", write("registry checkpoint"), "00:05", d)),
    8: ("cluster/restored-node", [], lambda d: cut_after("node-1", write("quorum log"), "00:07:59", d)),
    9: ("cluster/cascading-dependency-failure", [], lambda d: cut_after("node-1", message("lock"), "00:10", d)),
    10: ("browser/master-dies", [], lambda d: drop("become backup")),
    11: ("browser/partition-heal", [], lambda d: drop("reset", "02:00")),
    13: ("kb/Q177357", [], lambda d: cut_after("dhcp-1", message("DHCPACK"), "0s", d)),
    14: ("cluster/offline-edit-lost", [], lambda d: cut_after("node-1", message("update"), "00:25", d)),
}
# The ten bugs that count. Bugs 1 and 7 have windows of 21 ms, and are run for information only.
TRIAL = [3, 4, 5, 6, 8, 9, 10, 11, 13, 14]


def execute(bug, args, limit=None):
    """Runs winstorm. Returns its exit code, output and processor time, and whether it was stopped at `limit`."""
    with open(OUT / f"output-{os.getpid()}.txt", "w+") as log:
        child = subprocess.Popen([WINSTORM, *map(str, args)], stdout=log, stderr=log,
                                 env={**os.environ, "BLIND_BUG": str(bug)})
        stopped = False
        while True:
            pid, status, usage = os.wait4(child.pid, os.WNOHANG if limit and not stopped else 0)
            if pid:
                break
            fields = Path(f"/proc/{child.pid}/stat").read_text().split()
            if (int(fields[13]) + int(fields[14])) / os.sysconf("SC_CLK_TCK") >= limit:
                stopped = True
                os.kill(child.pid, signal.SIGINT)
            time.sleep(0.02)
        log.seek(0)
        return os.waitstatus_to_exitcode(status), log.read(), usage.ru_utime + usage.ru_stime, stopped


def prepare(bug):
    """Copies the shipped scenario, because a scenario can include only files in its own folder.

    Returns the folder, the scenario with its invariants, the settings, and the setting that keeps only invariants.
    """
    name, settings, _ = BUGS[bug]
    folder = OUT / str(bug)
    folder.mkdir(parents=True, exist_ok=True)
    shutil.copy(f"scenarios/{name}.toml", folder / "shipped.toml")
    condition = {"cluster": "no_violation", "browser": None}.get(name.split("/")[0], "invariants_hold")
    text = 'include = "shipped.toml"\n'
    if condition == "invariants_hold":
        text += '[[expect]]\nalways = "invariants hold"\ninvariants_hold = true\n'
    (folder / "checked.toml").write_text(text)
    only = f'expect=[{{always="invariants hold",{condition}=true}}]' if condition else "expect=[]"
    return folder, folder / "checked.toml", [word for it in settings for word in ("--set", it)], ["--set", only]


def failures(text):
    return " | ".join(it.strip() for it in re.findall(r"^ *(?:FAIL|fail|error).*\n.*", text, re.M)[-1:])[:330]


def validate(bug):
    folder, checked, settings, only = prepare(bug)
    code, text, seconds, _ = execute(bug, ["run", checked, *settings])
    print(f"bug {bug}: without an added fault: exit {code}, {seconds:.3f} s", failures(text))
    fault = BUGS[bug][2]
    delays = ["50us", "150us", "250us", "350us", "1ms", "5ms", "10ms", "12ms", "15ms", "19ms", "20.5ms", "25ms", "40ms"]
    codes, shown = {}, False
    for delay in delays if fault("1ms") != fault("2ms") else ["1ms"]:
        (folder / "placed.toml").write_text(f'include = "checked.toml"\n[[fault]]\n{fault(delay)}\n')
        args = ["run", folder / "placed.toml", *settings, *only]
        codes[delay], text, *_ = execute(bug, args)
        if codes[delay] and not shown:
            shown = True
            print(f"  {failures(text)}\n  without the bug: exit {execute(0, args)[0]}")
    print("  exit code by delay:", codes)


def search(bug, name, options):
    """Runs a search. Returns its time, its runs, whether it has findings, and the first run that shows the bug."""
    folder, checked, settings, _ = prepare(bug)
    shutil.rmtree(folder / name, ignore_errors=True)
    args = ["search", checked, *settings, "--jobs", 1, "--out", folder / name, *options]
    code, text, seconds, _ = execute(bug, args)
    (folder / f"{name}.txt").write_text(text)
    runs = int(re.search(r"^runs .*?([\d,]+) runs? in", text, re.M)[1].replace(",", ""))
    print(f"bug {bug}: search {' '.join(options)}: exit {code}, {runs} runs, {seconds:.2f} s")
    pattern = r"first\s+(?:in|by)\s+run\s+([\d,]+)\).*?(\S+/findings/\S+)"
    findings, first = re.findall(pattern, text, re.S), None
    for run, finding in findings:
        on, off = (execute(it, ["run", finding]) for it in (bug, 0))
        print(f"  run {run}, {Path(finding).name}: exit {on[0]} with the bug, {off[0]} without")
        # Without bug 6, its finding fails another expectation, but violates no invariant.
        if on[0] == 1 and (off[0] == 0 or "leased-only violated" in on[1] and "violated" not in off[1]):
            first = min(first or runs, int(run.replace(",", "")))
    return seconds, runs, bool(findings), first


def random_seeds(bug, limit):
    """Sweeps until a seed fails because of the bug, or until `limit` seconds of processor time are used."""
    folder, _, settings, only = prepare(bug)
    scenario = shutil.copy(HERE / "random" / f"{bug:02}.toml", folder / "random.toml")
    seed, used = 0, 0
    while used < limit:
        shutil.rmtree(folder / "random", ignore_errors=True)
        args = ["sweep", scenario, *settings, *only, "--seeds", f"{seed + 1}..100000", "--until-failure", "--jobs", 1]
        _, text, seconds, _ = execute(bug, [*args, "--out", folder / "random"], limit - used)
        seed, used = int(re.search(r"· seeds? (?:[\d,]+ to )?([\d,]+)", text)[1].replace(",", "")), used + seconds
        if re.search("^FAIL", text, re.M):
            on, off = (execute(it, ["run", scenario, *settings, *only, "--seed", seed]) for it in (bug, 0))
            print(f"  seed {seed}: exit {on[0]} with the bug, {off[0]} without")
            if off[0] == 0:
                return print(f"bug {bug}: random seeds: found in run {seed}, {used:.2f} s: {failures(on[1])}")
    print(f"bug {bug}: random seeds: not found in {seed} runs, {used:.2f} s")


def trial(bug):
    seconds, _, has_findings, first = search(bug, "search", ["--until-failure", "--budget", "20s"])
    if has_findings and not first:
        seconds, runs, _, first = search(bug, "whole", ["--budget", "20s"])
        seconds *= (first or runs) / runs
    print(f"bug {bug}: search: {f'found in run {first}' if first else 'missed'}, {seconds:.2f} s")
    random_seeds(bug, 10 * seconds)


if __name__ == "__main__":
    OUT.mkdir(parents=True, exist_ok=True)
    for bug in map(int, sys.argv[2:] or TRIAL):
        if sys.argv[1] == "validate":
            validate(bug)
        elif sys.argv[1] == "harder":
            search(bug, "exhaustive", ["--budget", "15s", "--exhaustive"])
            search(bug, "depth-2", ["--budget", "15s", "--depth", "2"])
        else:
            trial(bug)
