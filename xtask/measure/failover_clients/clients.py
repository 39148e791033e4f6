"""Installs the real clients, and gives the commands that run them.

Each program in programs/ prints "ready", waits for a line of input, and then acts as the same application.
It connects with the driver's defaults, except that it does not encrypt. It sends a query, prints "answer",
pauses for a second, and repeats that. After an error it drops the connection, pauses for a second, and
connects again.
"""

import subprocess
import sys
from pathlib import Path

from trials import NAME

PROGRAMS = Path(__file__).resolve().parent / "programs"
PYTHON_PACKAGES = ["python-tds==1.17.1", "pymssql==2.4.8", "mssql-python==1.19.0"]
TEDIOUS = "tedious@19.2.2"
POWERSHELL = "powershell=7.6.6"  # Contains System.Data.SqlClient 4.9.1.
JTDS = "libjtds-java=1.3.1+dfsg-1"
JTDS_JAR = "java/usr/share/java/jtds.jar"


def install(folder):
    """Installs all clients in `folder`, unless these versions are already there."""
    marker = folder / "installed"
    versions = " ".join([*PYTHON_PACKAGES, TEDIOUS, POWERSHELL, JTDS])

    def run(*command):
        subprocess.run(command, cwd=folder, check=True, stdout=sys.stderr)

    folder.mkdir(parents=True, exist_ok=True)
    if not marker.exists() or marker.read_text() != versions:
        run(sys.executable, "-m", "venv", "python")
        run("python/bin/pip", "install", "--quiet", "--disable-pip-version-check", *PYTHON_PACKAGES)
        run("npm", "install", "--silent", "--prefix", "node", TEDIOUS)
        run("micromamba", "create", "-qy", "--prefix", folder / "pwsh", "-c", "conda-forge", POWERSHELL)
        run("apt-get", "download", "--quiet", JTDS)
        run("dpkg", "--extract", *folder.glob("libjtds-java_*.deb"), "java")
        marker.write_text(versions)
    run("javac", "-d", "java", PROGRAMS / "Client.java")


def command(folder, trial):
    """Returns the command that runs the client of `trial`, which is installed in `folder`."""
    arguments = [NAME, "true" if trial.multi_subnet_failover else "false"]
    if trial.client == "tedious":
        return ["env", f"NODE_PATH={folder}/node/node_modules", "node", PROGRAMS / "client.cjs", *arguments]
    if trial.client == "jtds":
        # The file of performance data is named after the process ID, which is the same in many trials.
        return ["java", "-XX:-UsePerfData", "-cp", f"{folder}/java:{folder}/{JTDS_JAR}", "Client", NAME]
    if trial.client == "sqlclient":
        pwsh = ["env", "POWERSHELL_TELEMETRY_OPTOUT=1", folder / "pwsh/bin/pwsh", "-NoProfile"]
        return [*pwsh, PROGRAMS / "client.ps1", *arguments]
    return [folder / "python/bin/python", PROGRAMS / "client.py", trial.client, *arguments]
