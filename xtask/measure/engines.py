#!/usr/bin/env python3
"""A sweep and a search as job arrays on HyperQueue and Slurm, with a worker killed, against one process.

    cargo xtask measure engines [hyperqueue] [slurm]

Needs root, Debian's slurmctld, slurmd, slurm-client and munge, and `pip install hyperqueue`.
WINSTORM names the program; a faster one than the debug build may finish its parts before the kills.
Every daemon is started here, with its files in a temporary folder, and ended here.

Each worker has a mount namespace in which `parts` is its disk. The two workers have either one disk, or one each.
"""

import contextlib
import itertools
import os
import re
import shlex
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import time
from importlib.metadata import version
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
WINSTORM = str(Path(os.environ.get("WINSTORM", ROOT / "target/debug/winstorm")).resolve())
SCENARIO = ROOT / "scenarios/basics/two-hosts.toml"
# With this some seeds fail, which no engine must take for a failed task.
FAULT = 'fault=[{ between = "8min..9min55s", crash = "files" }]'
STUDIES = {
    "sweep": ["sweep", "net.toml", "--set", FAULT, "--seeds", "1..200", "--jobs", "1"],
    "search": ["search", "net.toml", "--exhaustive", "--jobs", "1"],
}
LAYOUTS = {"one disk": ["disk", "disk"], "a disk each": ["disk-1", "disk-2"]}
PARTS = 4
QUIET = {"stdout": subprocess.DEVNULL, "stderr": subprocess.DEVNULL}


def said(*command):
    return subprocess.run(command, capture_output=True, text=True, check=False).stdout.strip()


def wait_until(what, holds):
    for _ in range(15000):
        if found := holds():
            return found
        time.sleep(0.02)
    sys.exit(f"never: {what}")


def task(study, index):
    """The shell command of a task whose number is in the environment variable `index`."""
    return f"{shlex.join([WINSTORM, *study])} --shard ${index}/{PARTS} --out parts/${index}"


def descendants(ancestor):
    """The ids of the processes below `ancestor`, parents first."""
    children = {}
    for stat in Path("/proc").glob("[0-9]*/stat"):
        with contextlib.suppress(OSError):
            parent = int(stat.read_text().rpartition(")")[2].split()[1])
            children.setdefault(parent, []).append(int(stat.parent.name))
    found = list(children.get(ancestor, []))
    for pid in found:
        found += children.get(pid, [])
    return found


def busy_task(worker):
    """Waits until a task of `worker` has saved some results. Returns its process id and a description."""

    def find():
        for pid in descendants(worker.pid):
            with contextlib.suppress(OSError):
                for file in Path(f"/proc/{pid}/fd").iterdir():
                    path = file.readlink()
                    if path.name.startswith("unfinished-") and (saved := file.read_text().count("\n") - 1) >= 3:
                        return pid, f"task {path.parent.name} has saved {saved} results"
        return None

    return wait_until("a busy task", find)


@contextlib.contextmanager
def daemon(*command):
    process = subprocess.Popen(command, **QUIET)
    try:
        yield process
    finally:
        process.kill()
        process.wait()


def computer(disk, *command):
    """Runs `command` with `disk` mounted at `parts`. Killing the returned process ends everything that it started."""
    Path(disk).mkdir(exist_ok=True)
    namespaces = ["unshare", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc"]
    return daemon(*namespaces, "sh", "-c", 'mount --bind "$0" parts && { "$@"; sleep 3600; }', disk, *command)


def merge():
    """Copies the disks to one place, and merges all parts on them."""
    shutil.rmtree("copied", ignore_errors=True)
    for disk in Path().glob("disk*"):
        shutil.copytree(disk, "copied" / disk)
    parts = sorted(Path("copied").glob("*/*"))
    command = [WINSTORM, "compare", *parts, "--out", "whole"]
    merged = subprocess.run(command, capture_output=True, text=True, check=False)
    print("  compare", *(part.relative_to("copied") for part in parts), "exits with", merged.returncode)
    return merged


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


def hyperqueue(study, disks):
    from hyperqueue import Job, LocalCluster

    server = Path("server").resolve()
    server.mkdir()
    with LocalCluster(str(server)) as cluster, contextlib.ExitStack() as stack:
        workers = []
        for number, disk in enumerate(disks):
            command = [sys.executable, "-c", WORKER, server, Path(f"worker-{number}").resolve()]
            workers.append(stack.enter_context(computer(disk, *command)))
        job = Job()
        for _ in range(PARTS):
            # Without `exec`, the shell's child survives the worker.
            command = ["sh", "-c", task(study, "HQ_TASK_ID") + "; exit $?"]
            job.program(command, stderr="task-%{TASK_ID}.%{INSTANCE_ID}.log", stdout=None)
        client = cluster.client()
        submitted = client.submit(job)
        orphan, when = busy_task(workers[0])
        _, worker, *_ = descendants(workers[0].pid)
        # The pause makes the orphan outlast the start of its successor on a machine of any speed.
        os.kill(orphan, signal.SIGSTOP)
        os.kill(worker, signal.SIGKILL)
        print(f"  {when}: SIGKILL to its worker; its winstorm is paused")
        wait_until("a second start", lambda: list(Path().glob("task-*.1.log")))
        os.kill(orphan, signal.SIGCONT)
        print("  the orphan continues")
        print("  the job has no failed task:", client.wait_for_jobs([submitted], raise_on_error=False))
        wait_until("the end of the orphan", lambda: not Path(f"/proc/{orphan}/exe").exists())
    print("  starts (task.instance):", *sorted(path.name[5:-4] for path in Path().glob("task-*.log")))
    return merge()


SLURM = """
ClusterName=winstorm
SlurmctldHost={host}(127.0.0.1)
SlurmctldPort=26817
SlurmUser=root
# A requeued task waits until its credential has expired: two minutes, unless this says less.
AuthInfo=socket={here}/munge.socket,cred_expire=10
# A node that does not answer for this many seconds is down, and its tasks are requeued.
SlurmdTimeout=20
SchedulerParameters=sched_interval=2,batch_sched_delay=0
StateSaveLocation={here}/state
SlurmdSpoolDir={here}/spool-%n
SlurmctldPidFile={here}/slurmctld.pid
SlurmdPidFile={here}/slurmd-%n.pid
SlurmctldLogFile={here}/slurmctld.txt
SlurmdLogFile={here}/slurmd-%n.txt
MailProg=/bin/true
ProctrackType=proctrack/linuxproc
SelectType=select/cons_tres
SelectTypeParameters=CR_CPU
SlurmdParameters=config_overrides
NodeName=node1 NodeHostname={host} NodeAddr=127.0.0.1 Port=26818 CPUs=1
NodeName=node2 NodeHostname={host} NodeAddr=127.0.0.1 Port=26819 CPUs=1
PartitionName=all Nodes=ALL Default=YES
"""


def slurm_array(study, tasks, disturb=lambda: None):
    command = "exec " + task(study, "SLURM_ARRAY_TASK_ID")
    log = ["--output=task-%a.log", "--open-mode=append"]
    job = said("sbatch", "--parsable", f"--array={tasks}", *log, "--wrap", command)
    print(f"  sbatch --array={tasks}")
    disturb()
    wait_until("an empty queue", lambda: time.sleep(1) or not said("squeue", "-h"))
    lines = said("scontrol", "-o", "show", "job", job).splitlines()
    for fields in sorted(re.findall(r"\b(?:ArrayTaskId|JobState|Restarts|ExitCode)=\S+", line) for line in lines):
        print("   ", *fields)


def slurm(study, disks):
    here = Path.cwd()
    Path("slurm.conf").write_text(SLURM.format(host=socket.gethostname().split(".")[0], here=here))
    os.environ["SLURM_CONF"] = str(here / "slurm.conf")
    Path("munge.key").write_bytes(os.urandom(64))
    files = [f"--{name}-file={here}/munge.{name}" for name in ["key", "pid", "seed"]]
    with contextlib.ExitStack() as stack:
        stack.enter_context(daemon("munged", "--foreground", "--force", f"--socket={here}/munge.socket", *files))
        wait_until("munge", Path("munge.socket").exists)
        stack.enter_context(daemon("unshare", "--pid", "--fork", "--kill-child", "slurmctld", "-D"))
        nodes = []
        for number, disk in enumerate(disks, 1):
            nodes.append(stack.enter_context(computer(disk, "slurmd", "-D", "-N", f"node{number}")))
        wait_until("two idle nodes", lambda: time.sleep(1) or said("sinfo", "-h", "-o", "%D %t") == "2 idle")

        def disturb():
            _, when = busy_task(nodes[0])
            nodes[0].kill()
            print(f"    {when}: SIGKILL to all processes of its node")
            pid, when = busy_task(nodes[1])
            os.kill(pid, signal.SIGKILL)
            print(f"    {when}: SIGKILL to its winstorm, which Slurm does not restart")

        slurm_array(study, f"1-{PARTS}", disturb)
        merged = merge()
        for line in (merged.stderr + merged.stdout).splitlines():
            if "--shard" in line or "unfinished parts" in line:
                print("   ", line.strip())
        slurm_array(study, re.search(r"unfinished parts, of \d+: (\S+)", merged.stderr)[1])
    return merge()


def files(folder):
    return {path.relative_to(folder): path.read_bytes() for path in folder.rglob("*") if path.is_file()}


def enter_new_folder(folder):
    (folder / "parts").mkdir(parents=True)
    shutil.copy(SCENARIO, folder / "net.toml")
    os.chdir(folder)


def main():
    # HyperQueue's server prints a table past Python: that goes where its progress bar goes.
    sys.stdout = os.fdopen(os.dup(1), "w", buffering=1)
    os.dup2(2, 1)
    engines = {"hyperqueue": hyperqueue, "slurm": slurm}
    chosen = sys.argv[1:] or list(engines)
    print(said(WINSTORM, "--version"), "on", SCENARIO.relative_to(ROOT))
    if "hyperqueue" in chosen:
        print("HyperQueue", version("hyperqueue"))
    if "slurm" in chosen:
        print(said("slurmd", "-V"))
    with tempfile.TemporaryDirectory() as top:
        for kind, study in STUDIES.items():
            enter_new_folder(Path(top, kind))
            verdict = subprocess.run([WINSTORM, *study, "--out", "whole"], check=False, **QUIET).returncode
            expected = files(Path("whole"))
            print(f"\n{shlex.join(study)}: one process exits with {verdict}")
            for name, (layout, disks) in itertools.product(chosen, LAYOUTS.items()):
                enter_new_folder(Path(top, f"{kind}-{name}-{disks[0]}"))
                print(f"\n{name}, {layout}")
                merged = engines[name](study, disks)
                for log in sorted(Path().glob("task-*.log")):
                    for line in re.findall(r"resuming after .*", log.read_text()):
                        print(f"  {log.stem}: {line}")
                same = files(Path("whole")) == expected
                print(f"  {len(expected)} files, byte for byte those of one process: {same}")
                if not same or merged.returncode != verdict:
                    sys.exit(f"{name} did not give the {kind} of one process")


main()
