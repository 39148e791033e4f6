<#
.SYNOPSIS
Collects the files that `winstorm import` reads from a Windows domain.

.DESCRIPTION
This script only reads. It changes nothing on any server or computer, and writes only to the
output folder. Whatever it cannot read is listed in not-collected.csv, which `winstorm import`
reports as unread input.

THIS SCRIPT HAS NOT BEEN RUN ON WINDOWS. It was tested with PowerShell 7 on Linux, against
stand-ins for the Windows commands. Read it before you run it.

Run it in Windows PowerShell 5.1 or later, as an administrator of the servers and computers, on a
computer that has the management tools for Active Directory, DHCP, DNS and WINS.

.PARAMETER Path
The output folder, which must be new or empty.

.PARAMETER ComputerName
The computers to read. Default: all enabled computers of the domain.

.PARAMETER DhcpServer
The DHCP servers to read. Default: the servers that are authorized in Active Directory.

.PARAMETER DnsServer
The DNS servers to read. Default: the domain controllers.

.PARAMETER WinsServer
WINS servers to read in addition to those that computers, scopes, zones and partners name.

.EXAMPLE
.\collect.ps1 -Path site; winstorm import site --out ours.toml
#>
param(
    [string] $Path = 'winstorm-site',
    [string[]] $ComputerName,
    [string[]] $DhcpServer,
    [string[]] $DnsServer,
    [string[]] $WinsServer
)

$ErrorActionPreference = 'Stop'
if ((Test-Path -LiteralPath $Path) -and (Get-ChildItem -LiteralPath $Path)) {
    throw "The folder $Path is not empty. Choose another one with -Path."
}
$folder = (New-Item -ItemType Directory -Path $Path -Force).FullName
$failures = New-Object System.Collections.ArrayList
$winsServers = New-Object System.Collections.ArrayList

function Get-OutputPath([string] $Name) {
    Join-Path $folder ($Name -replace '[^\w.$-]', '_')
}

# Rewrites the list of failures. Until the script ends, the list says that it has not finished.
function Save-Failures([switch] $Finished) {
    $lines = @('"NotCollected","Target","Reason"') + $failures
    if (-not $Finished) { $lines += '"rest","","the collector was interrupted"' }
    Set-Content -LiteralPath (Get-OutputPath 'not-collected.csv') -Value $lines -Encoding UTF8
}

function Add-Failure([string] $Kind, [string] $Target, [string] $Reason) {
    $Reason = $Reason -replace '["\s]+', ' '
    Write-Warning "${Target}: $Reason"
    [void] $failures.Add("`"$Kind`",`"$Target`",`"$Reason`"")
    Save-Failures
}

function Add-WinsServer([string[]] $Servers) {
    foreach ($server in $Servers) {
        if ($server -and $server -notmatch '^(0|127)\.' -and $winsServers -notcontains $server) {
            [void] $winsServers.Add($server)
        }
    }
}

# Reads the value Name from the key Parameters of a service. Returns nothing if it is not set.
function Get-ServiceParameter($Session, [string] $Service, [string] $Name, [switch] $Text) {
    $key = "SYSTEM\CurrentControlSet\Services\$Service\Parameters"
    $query = @{
        CimSession = $Session
        Namespace = 'root/default'
        ClassName = 'StdRegProv'
        Arguments = @{ sSubKeyName = $key; sValueName = $Name }
    }
    if ($Text) {
        (Invoke-CimMethod @query -MethodName GetStringValue).sValue
    } else {
        (Invoke-CimMethod @query -MethodName GetDWORDValue).uValue
    }
}

function Save-Computer([string] $Computer) {
    try {
        $session = New-CimSession -ComputerName $Computer -OperationTimeoutSec 20
    } catch {
        # Older computers do not have WinRM enabled.
        $dcom = New-CimSessionOption -Protocol Dcom
        $session = New-CimSession -ComputerName $Computer -OperationTimeoutSec 20 -SessionOption $dcom
    }
    try {
        $system = Get-CimInstance -CimSession $session -ClassName Win32_OperatingSystem
        $nodeType = Get-ServiceParameter $session NetBT NodeType
        if (-not $nodeType) { $nodeType = Get-ServiceParameter $session NetBT DhcpNodeType }
        $proxy = Get-ServiceParameter $session NetBT EnableProxy
        $suffix = Get-ServiceParameter $session Tcpip Domain -Text
        $adapters = Get-CimInstance -CimSession $session -ClassName Win32_NetworkAdapterConfiguration `
            -Filter 'IPEnabled = TRUE'
    } finally {
        Remove-CimSession -CimSession $session
    }
    if (-not $adapters) { throw 'no adapter has TCP/IP enabled' }
    $rows = foreach ($adapter in $adapters) {
        # The WINS server on a VMware host's NAT network is not a real server.
        if ($adapter.Description -notmatch 'VMnet') {
            Add-WinsServer $adapter.WINSPrimaryServer, $adapter.WINSSecondaryServer
        }
        [pscustomobject] @{
            ComputerName = $system.CSName
            OperatingSystem = $system.Caption
            PrimaryDnsSuffix = $suffix
            NodeType = $nodeType
            EnableProxy = $proxy
            Description = $adapter.Description
            DHCPEnabled = $adapter.DHCPEnabled
            DHCPServer = $adapter.DHCPServer
            IPAddress = $adapter.IPAddress -join ' '
            IPSubnet = $adapter.IPSubnet -join ' '
            DefaultIPGateway = $adapter.DefaultIPGateway -join ' '
            DNSDomain = $adapter.DNSDomain
            DNSDomainSuffixSearchOrder = $adapter.DNSDomainSuffixSearchOrder -join ' '
            DNSServerSearchOrder = $adapter.DNSServerSearchOrder -join ' '
            WINSPrimaryServer = $adapter.WINSPrimaryServer
            WINSSecondaryServer = $adapter.WINSSecondaryServer
            WINSScopeID = $adapter.WINSScopeID
            TcpipNetbiosOptions = $adapter.TcpipNetbiosOptions
        }
    }
    $rows | Export-Csv -LiteralPath (Get-OutputPath 'adapters.csv') -Append -NoTypeInformation -Encoding UTF8
    # Windows ignores the LMHOSTS file if this setting is off.
    $files = @('hosts')
    if (@($adapters)[0].WINSEnableLMHostsLookup) { $files += 'lmhosts' }
    try {
        Save-HostFiles $Computer $system.CSName $files
    } catch {
        Add-Failure files $Computer $_
    }
}

# Copies those of the files Names that have entries, other than the one for localhost.
function Save-HostFiles([string] $Computer, [string] $Name, [string[]] $Names) {
    foreach ($file in Get-ChildItem -LiteralPath "\\$Computer\admin$\System32\drivers\etc") {
        if ($Names -notcontains $file.Name) { continue }
        $lines = @(Get-Content -LiteralPath $file.FullName)
        if ($lines -match '^\s*(\d|#INCLUDE)' -notmatch '^\s*127\.0\.0\.1\s+localhost\s*$') {
            Copy-Item -LiteralPath $file.FullName -Destination (Get-OutputPath "$Name.$($file.Name.ToLower())")
        }
    }
}

function Save-DhcpServer([string] $Server) {
    Export-DhcpServer -ComputerName $Server -File (Get-OutputPath "dhcp-$Server.xml")
    $text = Get-Content -LiteralPath (Get-OutputPath "dhcp-$Server.xml") -Raw
    foreach ($option in [regex]::Matches($text, '(?s)<OptionValue>\s*<OptionId>44<.*?</OptionValue>')) {
        foreach ($address in [regex]::Matches($option.Value, '\d+(\.\d+){3}')) {
            Add-WinsServer $address.Value
        }
    }
}

# Export-DhcpServer does not write the failover relationships. Their shared secret is left out.
function Save-DhcpFailover([string] $Server) {
    $rows = foreach ($relationship in Get-DhcpServerv4Failover -ComputerName $Server) {
        [pscustomobject] @{
            DhcpServer = $Server
            PartnerServer = $relationship.PartnerServer
            Mode = $relationship.Mode
            ServerRole = $relationship.ServerRole
            ScopeId = $relationship.ScopeId -join ' '
        }
    }
    if (-not $rows) { return }
    $rows | Export-Csv -LiteralPath (Get-OutputPath 'dhcp-failover.csv') -Append -NoTypeInformation -Encoding UTF8
}

function Save-DnsZone([string] $Server, [string] $Zone) {
    if ($Zone -eq 'GlobalNames' -and -not (Get-DnsServerGlobalNameZone -ComputerName $Server).Enable) {
        throw 'the zone exists, but this server does not use it for single-label names'
    }
    $rows = foreach ($record in Get-DnsServerResourceRecord -ComputerName $Server -ZoneName $Zone) {
        $data = $record.RecordData
        $text = switch ($record.RecordType) {
            'A' { "$($data.IPv4Address)" }
            'CNAME' { $data.HostNameAlias }
            'NS' { $data.NameServer }
            'SOA' {
                $data.SerialNumber, $data.PrimaryServer, $data.ResponsiblePerson, $data.RefreshInterval,
                $data.RetryDelay, $data.ExpireLimit, $data.MinimumTimeToLive -join ' '
            }
            'SRV' { $data.DomainName }
            'WINS' { Add-WinsServer $data.WinsServers; $data.WinsServers -join ' ' }
        }
        if ($null -eq $text) { continue }
        [pscustomobject] @{
            DnsServer = $Server
            ZoneName = $Zone
            HostName = $record.HostName
            RecordType = $record.RecordType
            Timestamp = $record.Timestamp
            TimeToLive = $record.TimeToLive
            RecordData = $text
        }
    }
    if (-not $rows) { throw 'the zone has no records' }
    $rows | Export-Csv -LiteralPath (Get-OutputPath "dns-$Server-$Zone.csv") -NoTypeInformation -Encoding UTF8
}

function Save-DnsServer([string] $Server) {
    foreach ($zone in Get-DnsServerZone -ComputerName $Server) {
        $isForward = -not $zone.IsReverseLookupZone -and $zone.ZoneName -ne 'TrustAnchors'
        if (-not $isForward -or $zone.ZoneType -notin 'Primary', 'Secondary') { continue }
        try { Save-DnsZone $Server $zone.ZoneName } catch { Add-Failure dns "$Server $($zone.ZoneName)" $_ }
    }
}

function Save-WinsServer([string] $Server) {
    $settings = @(netsh wins server "\\$Server" dump)
    # netsh does not always set its exit code, so the output is checked too.
    if ($LASTEXITCODE -or -not ($settings -match '\bset\s+\w+')) { throw "netsh failed: $settings" }
    Set-Content -LiteralPath (Get-OutputPath "wins-$Server-settings.txt") -Value $settings -Encoding UTF8
    foreach ($partner in [regex]::Matches("$settings", '(?i)add\s+partner\s+server=([\w.-]+)')) {
        Add-WinsServer $partner.Groups[1].Value
    }
    $records = @(netsh wins server "\\$Server" show database 'servers={}')
    if ($LASTEXITCODE -or -not ($records -match '\[[0-9a-f]{2}h\]')) { throw "netsh failed: $records" }
    $records = @("netsh wins server \\$Server show database servers={}") + $records
    Set-Content -LiteralPath (Get-OutputPath "wins-$Server-records.txt") -Value $records -Encoding UTF8
}

Save-Failures
Add-WinsServer $WinsServer
if (-not $DhcpServer) {
    try { $DhcpServer = (Get-DhcpServerInDC).DnsName } catch { Add-Failure list 'DHCP servers' $_ }
}
if (-not $DnsServer) {
    try { $DnsServer = (Get-ADDomainController -Filter *).HostName } catch { Add-Failure list 'DNS servers' $_ }
}
if (-not $ComputerName) {
    try {
        $ComputerName = foreach ($account in Get-ADComputer -Filter 'Enabled -eq $true') {
            if ($account.DNSHostName) { $account.DNSHostName } else { $account.Name }
        }
    } catch {
        Add-Failure list 'computers' $_
    }
}

foreach ($server in $DhcpServer | Select-Object -Unique) {
    Write-Host "DHCP server $server"
    try { Save-DhcpServer $server } catch { Add-Failure dhcp $server $_; continue }
    try { Save-DhcpFailover $server } catch { Add-Failure failover $server $_ }
}
foreach ($server in $DnsServer) {
    Write-Host "DNS server $server"
    try { Save-DnsServer $server } catch { Add-Failure dns $server $_ }
}
foreach ($computer in $ComputerName) {
    Write-Host "Computer $computer"
    try { Save-Computer $computer } catch { Add-Failure adapters $computer $_ }
}
# The list grows as replication partners are found.
for ($next = 0; $next -lt $winsServers.Count; $next++) {
    $server = $winsServers[$next]
    Write-Host "WINS server $server"
    try { Save-WinsServer $server } catch { Add-Failure wins $server $_ }
}
Save-Failures -Finished
Write-Host "Done; $($failures.Count) not collected. Next: winstorm import `"$folder`" --out ours.toml"
