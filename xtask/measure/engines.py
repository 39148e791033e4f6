#!/usr/bin/env python3
"""One sweep on GNU parallel, HyperQueue and Slurm, each with workers killed, against that of one process.

    cargo xtask measure engines [parallel] [hyperqueue] [slurm] > results/engines/printed.txt

Needs root (for slurmd), Debian's parallel, slurmctld, slurmd, slurm-client and munge, and `pip install hyperqueue`.
WINSTORM names the program; a faster one than the debug build needs more SEEDS, or it ends before the kills.
Every daemon is started here, with its files in a temporary folder, and ended here.
"""

import contextlib
import os
import re
import shlex
import signal
import socket
import subprocess
import sys
import tempfile
import time
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
WINSTORM = str(Path(os.environ.get("WINSTORM", ROOT / "target/debug/winstorm")).resolve())
SCENARIO = "scenarios/basics/two-hosts.toml"
# With this some seeds fail, which no engine must take for a failed task.
FAULT = 'fault=[{ between = "8min..9min55s", crash = "files" }]'
SEEDS = int(os.environ.get("SEEDS", 2000))
SWEEP = [WINSTORM, "sweep", str(ROOT / SCENARIO), "--set", FAULT, "--seeds", f"1..{SEEDS}", "--jobs", "1"]
QUIET = {"stdout": subprocess.DEVNULL, "stderr": subprocess.DEVNULL}


def said(*command):
    return subprocess.run(command, capture_output=True, text=True, check=False).stdout.strip()


def wait_until(what, holds):
    for _ in range(3000):
        if found := holds():
            return found
        time.sleep(0.1)
    sys.exit(f"never: {what}")


def done(shared):
    blocks = (re.match(r"\d+_(\d+)-(\d+)", path.name) for path in shared.glob("blocks/*.jsonl"))
    return sum(int(block[2]) - int(block[1]) + 1 for block in blocks)


def after_more_runs(shared):
    """Lets a tenth of the seeds be run, and says where the sweep stands."""
    before = done(shared)
    wait_until("more runs", lambda: done(shared) > before + SEEDS // 10)
    return f"  after {done(shared)} runs:"


def sharers(shared):
    """The ids of the processes that work in this folder, which only this script knows."""
    found = []
    for path in Path("/proc").glob("[0-9]*/cmdline"):
        with contextlib.suppress(OSError):
            words = path.read_text(errors="replace").split("\0")
            if words[0] == WINSTORM and str(shared) in words:
                found.append(int(path.parent.name))
    return found


def kill_one(shared):
    when = after_more_runs(shared)
    os.kill(wait_until("a process", lambda: sharers(shared))[0], signal.SIGKILL)
    print(when, "SIGKILL to a winstorm")


@contextlib.contextmanager
def daemon(*command, end=signal.SIGTERM):
    process = subprocess.Popen(command, **QUIET)
    try:
        yield process
    finally:
        process.send_signal(end)
        process.wait()


def parallel(shared, task):
    print(said("parallel", "--version").splitlines()[0])
    line = ["parallel", "-j2", "-N0", "--joblog", "joblog", shlex.join(task), ":::", "1", "2", "3", "4"]
    with daemon(*line) as process:
        kill_one(shared)
        kill_one(shared)
        print("  parallel exits with", process.wait())
    jobs = sorted(line.split("\t") for line in Path("joblog").read_text().splitlines()[1:])
    print("  jobs:", ", ".join(f"signal {job[7]}" if job[7] != "0" else f"exit {job[6]}" for job in jobs))


# The package has no `hq` program, and its workers are threads beside a server. So a worker that can be killed is a
# process with a server of its own, whose folder is made to lead to the real one before the worker looks.
WORKER = """
import os, sys, time
from hyperqueue import LocalCluster
from hyperqueue.cluster import WorkerConfig
real, own = sys.argv[1:]
os.mkdir(own)
cluster = LocalCluster(own)
os.remove(own + "/hq-current")
os.symlink(os.path.realpath(real + "/hq-current"), own + "/hq-current")
cluster.start_worker(WorkerConfig(cores=1))
time.sleep(3600)
"""


def hyperqueue(shared, task):
    from importlib.metadata import version

    from hyperqueue import Job, LocalCluster

    print("HyperQueue", version("hyperqueue"))
    server = Path("server").resolve()
    server.mkdir()
    with LocalCluster(str(server)) as cluster, contextlib.ExitStack() as workers:

        def worker(name):
            # A Python process that has started a worker outlives SIGTERM.
            command = [sys.executable, "-c", WORKER, server, Path(name).resolve()]
            return workers.enter_context(daemon(*command, end=signal.SIGKILL))

        first, _ = worker("first"), worker("second")
        job = Job()
        for _ in range(4):
            job.program(task, stderr="task-%{TASK_ID}.%{INSTANCE_ID}.err", stdout=None)
        client = cluster.client()
        submitted = client.submit(job)
        wait_until("two tasks", lambda: len(sharers(shared)) == 2)
        when = after_more_runs(shared)
        first.kill()
        print(when, "SIGKILL to a worker; another one is started")
        worker("third")
        print("  the job has no failed task:", client.wait_for_jobs([submitted], raise_on_error=False))
    print("  starts (task.instance):", " ".join(sorted(path.name[5:-4] for path in Path().glob("task-*.err"))))


SLURM = """
ClusterName=winstorm
SlurmctldHost={host}(127.0.0.1)
SlurmctldPort=26817
SlurmdPort=26818
SlurmUser=root
# A requeued task waits until its credential has expired: two minutes, unless this says less.
AuthInfo=socket={here}/munge.socket,cred_expire=10
StateSaveLocation={here}/state
SlurmdSpoolDir={here}/spool
SlurmctldPidFile={here}/slurmctld.pid
SlurmdPidFile={here}/slurmd.pid
SlurmctldLogFile={here}/slurmctld.log
SlurmdLogFile={here}/slurmd.log
MailProg=/bin/true
ProctrackType=proctrack/linuxproc
SelectType=select/cons_tres
SelectTypeParameters=CR_CPU
SlurmdParameters=config_overrides
NodeName={host} NodeAddr=127.0.0.1 CPUs=2
PartitionName=all Nodes=ALL Default=YES
"""


def slurm(shared, task):
    here = Path.cwd()
    Path("slurm.conf").write_text(SLURM.format(host=socket.gethostname().split(".")[0], here=here))
    os.environ["SLURM_CONF"] = str(here / "slurm.conf")
    print(said("sbatch", "--version"))
    Path("munge.key").write_bytes(os.urandom(64))
    files = [f"--{name}-file={here}/munge.{name}" for name in ["key", "pid", "log", "seed"]]
    with contextlib.ExitStack() as daemons:
        daemons.enter_context(daemon("munged", "--foreground", "--force", f"--socket={here}/munge.socket", *files))
        wait_until("munge", Path("munge.socket").exists)
        daemons.enter_context(daemon("slurmctld", "-D"))
        daemons.enter_context(daemon("slurmd", "-D"))
        wait_until("an idle node", lambda: said("sinfo", "-h", "-o", "%t") == "idle")
        job = said("sbatch", "--parsable", "--array=1-4", "--wrap", "exec " + shlex.join(task))
        try:
            wait_until("two tasks", lambda: len(sharers(shared)) == 2)
            when = after_more_runs(shared)
            said("scancel", f"{job}_1")
            print(when, "scancel of task 1")
            when = after_more_runs(shared)
            said("scontrol", "requeue", f"{job}_2")
            print(when, "requeue of task 2")
            kill_one(shared)
            wait_until("an empty queue", lambda: not said("squeue", "-h"))
        finally:
            said("scancel", job)
        for line in sorted(said("scontrol", "-o", "show", "job").splitlines(), key=lambda it: it.split()[2]):
            print(" ", *re.findall(r"\b(?:ArrayTaskId|JobState|Restarts|ExitCode)=\S+", line))


def files(folder):
    paths = (path.relative_to(folder) for path in folder.rglob("*") if path.is_file())
    return {path: (folder / path).read_bytes() for path in paths if path.parts[0] != "blocks"}


def main():
    # HyperQueue's server prints a table past Python: that goes where its progress bar goes.
    sys.stdout = os.fdopen(os.dup(1), "w", buffering=1)
    os.dup2(2, 1)
    engines = {engine.__name__: engine for engine in [parallel, hyperqueue, slurm]}
    with tempfile.TemporaryDirectory() as top:
        one = Path(top, "one")
        verdict = subprocess.run([*SWEEP, "--out", one], check=False, **QUIET).returncode
        print(f"{said(WINSTORM, '--version')}: {SCENARIO}, seeds 1..{SEEDS}; one process exits with {verdict}")
        for name in sys.argv[1:] or engines:
            Path(top, name).mkdir()
            os.chdir(Path(top, name))
            shared = Path("shared").resolve()
            print()
            engines[name](shared, [*SWEEP, "--share", str(shared)])
            wait_until("the end of orphans", lambda shared=shared: not sharers(shared))
            same = files(shared) == files(one)
            print(f"  {len(files(shared))} files, byte for byte those of one process: {same}")
            chart = subprocess.run([WINSTORM, "compare", shared], check=False, **QUIET).returncode
            print("  winstorm compare exits with", chart)
            if not same or chart != verdict:
                sys.exit(f"{name} did not give the sweep of one process")


main()
