#!/usr/bin/env bash
# System.Data.SqlClient 4.9.1 on Linux (in PowerShell 7.6.6): of a name's two addresses, only the last is
# tried.
#
# Microsoft's page "SqlClient support for high availability, disaster recovery" says that without
# MultiSubnetFailover the driver goes through all addresses of a name in turn (from a language model's
# memory, unchecked). This driver never contacts the first address, even if the last one refuses at once.
# It repeats the refused attempt until its timeout, although the server listens at the first address.
#
# Seen 2027-01-01 on Debian 12:
#   server at the first address, default: not contacted
#   server at the last address, default: contacted
#   server at the first address, MultiSubnetFailover: contacted
# This script exits with 1 if that is no longer so. It needs micromamba, and root for a private /etc/hosts.
set -euo pipefail
[ "${1:-}" = inside ] || exec unshare --mount "$0" inside
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
micromamba create --quiet --yes --prefix "$folder/env" --channel conda-forge powershell=7.6.6
printf '127.0.0.2 sales.example\n127.0.0.3 sales.example\n' > "$folder/hosts"
mount --bind "$folder/hosts" /etc/hosts
cat > "$folder/check.ps1" <<'POWERSHELL'
$ErrorActionPreference = 'Stop'
$first, $last = [Net.Dns]::GetHostAddresses('sales.example')

function Test-Contact($Label, $Address, $Option) {
    $server = [Net.Sockets.TcpListener]::new($Address, 0)
    $server.Start()
    $settings = "Server=sales.example,$($server.LocalEndpoint.Port);User ID=user;Password=unused;$Option"
    try {
        [Data.SqlClient.SqlConnection]::new($settings).Open()
    } catch [Data.SqlClient.SqlException] {
        # Nothing answers the login, so every call ends with an error.
    }
    $result = $server.Pending() ? 'contacted' : 'not contacted'
    $server.Stop()
    Write-Host "${Label}: $result"
    $result
}

$seen = @(
    Test-Contact 'server at the first address, default' $first
    Test-Contact 'server at the last address, default' $last
    Test-Contact 'server at the first address, MultiSubnetFailover' $first 'MultiSubnetFailover=true'
)
exit (($seen -join ', ') -eq 'not contacted, contacted, contacted' ? 0 : 1)
POWERSHELL
POWERSHELL_TELEMETRY_OPTOUT=1 "$folder/env/bin/pwsh" -NoProfile "$folder/check.ps1"
