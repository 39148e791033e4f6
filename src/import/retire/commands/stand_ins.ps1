# Runs the PowerShell commands on standard input against stand-ins that have the parameter sets of
# the Windows cmdlets. Fails if a command does not bind, or is never reached.
#
# The sets of the DhcpServer and DnsServer modules follow Microsoft's reference for Windows Server
# 2016 to 2025. Optional parameters that no checklist uses are left out, so a new one fails here
# until it has been looked up. Positions count from 0, as they do in a function.
$ErrorActionPreference = 'Stop'

# The places of the commands that have reached a stand-in, as `line:column`.
$reached = [Collections.Generic.HashSet[string]]::new()
function Use-StandIn {
    $call = (Get-PSCallStack)[1].InvocationInfo
    $null = $reached.Add("$($call.ScriptLineNumber):$($call.OffsetInLine)")
}

# DhcpServer

function Get-DhcpServerv4Scope {
    [CmdletBinding(PositionalBinding = $false)]
    param([Parameter(Position = 0)] [ipaddress[]] $ScopeId)
    Use-StandIn
    [pscustomobject] @{ ScopeId = [ipaddress] '10.0.2.0' }
}
function Get-DhcpServerv4OptionValue {
    [CmdletBinding(PositionalBinding = $false)]
    param([uint32[]] $OptionId, [ipaddress] $ScopeId, [string] $VendorClass)
    Use-StandIn
    if ($isPresent) { [pscustomobject] @{ Value = @('10.0.1.2') } }
}
function Set-DhcpServerv4OptionValue {
    [CmdletBinding(PositionalBinding = $false)]
    param(
        [Parameter(Mandatory)] [uint32] $OptionId,
        [Parameter(Mandatory)] [string[]] $Value,
        [ipaddress] $ScopeId,
        [string] $VendorClass
    )
    Use-StandIn
}
function Remove-DhcpServerv4OptionValue {
    [CmdletBinding(PositionalBinding = $false)]
    param([Parameter(Mandatory)] [uint32[]] $OptionId, [ipaddress] $ScopeId, [string] $VendorClass)
    Use-StandIn
}

# DnsServer

function Add-DnsServerResourceRecord {
    [CmdletBinding(PositionalBinding = $false)]
    param(
        [Parameter(Mandatory)] [string] $ZoneName,
        [Parameter(Mandatory, ParameterSetName = 'WINS')] [switch] $Wins,
        [Parameter(Mandatory, ParameterSetName = 'WINS')] [ipaddress[]] $WinsServers,
        [Parameter(Mandatory, ParameterSetName = 'WINS')] [timespan] $LookupTimeout,
        [Parameter(Mandatory, ParameterSetName = 'WINS')] [timespan] $CacheTimeout,
        [Parameter(ParameterSetName = 'WINS')] [switch] $Replicate,
        [Parameter(ParameterSetName = 'WINS')] [switch] $Force,
        [Parameter(Mandatory, ParameterSetName = 'WKS')] [ipaddress] $InternetAddress
    )
    Use-StandIn
}
function Add-DnsServerResourceRecordA {
    [CmdletBinding(PositionalBinding = $false)]
    param(
        [Parameter(Mandatory)] [string] $ZoneName,
        [Parameter(Mandatory)] [string] $Name,
        [Parameter(Mandatory)] [ipaddress[]] $IPv4Address
    )
    Use-StandIn
}
function Add-DnsServerResourceRecordCName {
    [CmdletBinding(PositionalBinding = $false)]
    param(
        [Parameter(Mandatory)] [string] $ZoneName,
        [Parameter(Mandatory)] [string] $Name,
        [Parameter(Mandatory)] [string] $HostNameAlias
    )
    Use-StandIn
}
function Remove-DnsServerResourceRecord {
    [CmdletBinding(PositionalBinding = $false)]
    param(
        [Parameter(Mandatory)] [string] $ZoneName,
        [Parameter(Mandatory)] [string] $Name,
        [Parameter(Mandatory)] [ValidateSet('A', 'CName', 'Wins')] [string] $RRType,
        [string[]] $RecordData,
        [switch] $Force
    )
    Use-StandIn
}
function Get-DnsServerZone {
    [CmdletBinding(PositionalBinding = $false)]
    param([string[]] $Name)
    Use-StandIn
    if ($isPresent) { [pscustomobject] @{ ZoneName = $Name } }
}
function Add-DnsServerPrimaryZone {
    [CmdletBinding(PositionalBinding = $false)]
    param(
        [Parameter(Mandatory)] [string] $Name,
        [Parameter(Mandatory)] [ValidateSet('Forest', 'Domain', 'Legacy', 'Custom')]
        [string] $ReplicationScope
    )
    Use-StandIn
}
function Set-DnsServerGlobalNameZone {
    [CmdletBinding(PositionalBinding = $false)]
    param([bool] $Enable)
    Use-StandIn
}

# Files, the registry and services. PowerShell has some of these cmdlets on every system, but they
# must not change the computer that runs the test.

function Test-Path {
    param([Parameter(Mandatory, Position = 0)] [string[]] $Path)
    Use-StandIn
    $isPresent
}
function Get-Content {
    param([Parameter(Mandatory, Position = 0)] [string[]] $Path)
    Use-StandIn
    '10.0.1.2'
}
function Set-Content {
    param([Parameter(Mandatory, Position = 0)] [string[]] $Path, [Parameter(Mandatory)] $Value)
    Use-StandIn
}
function Add-Content {
    param(
        [Parameter(Mandatory, Position = 0)] [string[]] $Path,
        [Parameter(Mandatory)] $Value,
        [ValidateSet('Ascii')] [string] $Encoding
    )
    Use-StandIn
}
function New-Item {
    param([Parameter(Mandatory, Position = 0)] [string[]] $Path, [switch] $Force)
    Use-StandIn
}
function Get-ItemProperty {
    param([Parameter(Mandatory, Position = 0)] [string[]] $Path)
    Use-StandIn
    if ($isPresent) { @{ SearchList = 'a.example'; SearchListBeforeWinstorm = '' } } else { @{} }
}
function Set-ItemProperty {
    param(
        [Parameter(Mandatory, Position = 0)] [string[]] $Path,
        [Parameter(Mandatory)] [string] $Name,
        [Parameter(Mandatory)] $Value,
        [ValidateSet('DWord')] [string] $Type
    )
    Use-StandIn
}
function Remove-ItemProperty {
    param([Parameter(Mandatory, Position = 0)] [string[]] $Path, [Parameter(Mandatory)] [string[]] $Name)
    Use-StandIn
}
function Start-Service { param([Parameter(Mandatory, Position = 0)] [string[]] $Name) Use-StandIn }
function Stop-Service { param([Parameter(Mandatory, Position = 0)] [string[]] $Name) Use-StandIn }
function Set-Service {
    param(
        [Parameter(Mandatory, Position = 0)] [string] $Name,
        [ValidateSet('Automatic', 'Manual', 'Disabled')] [string] $StartupType
    )
    Use-StandIn
}
function ipconfig { Use-StandIn }
function nbtstat { Use-StandIn }

# The WMI class Win32_NetworkAdapterConfiguration. PowerShell lets a caller omit the last arguments
# of a WMI method.

class wmiclass {
    [string] $DNSDomain = 'corp.example'
    wmiclass([string] $name) {
        if ($name -ne 'Win32_NetworkAdapterConfiguration') { throw "unknown class $name" }
    }
    [object] EnableWINS([bool] $usesDns, [bool] $usesLmhosts) { return @{} }
    [object] SetDNSServerSearchOrder() { return @{} }
    [object] SetDNSServerSearchOrder([string[]] $servers) { return @{} }
    [object] SetTcpipNetbios([uint32] $option) { return @{} }
    [object] SetWINSServer([string] $primary, [string] $secondary) { return @{} }
}
function Get-WmiObject {
    param([Parameter(Mandatory, Position = 0)] [string] $Class, [string] $Filter)
    Use-StandIn
    [wmiclass] $Class
}

# Commands depend on whether a zone, option, file or value exists, so they run both ways.
$commands = [scriptblock]::Create([Console]::In.ReadToEnd())
foreach ($isPresent in $false, $true) { $null = & $commands }

$real = 'ForEach-Object', 'New-TimeSpan', 'Select-Object', 'Where-Object'
$isCommand = { $args[0] -is [Management.Automation.Language.CommandAst] }
foreach ($command in $commands.Ast.FindAll($isCommand, $true)) {
    $place = "$($command.Extent.StartLineNumber):$($command.Extent.StartColumnNumber)"
    if ($command.GetCommandName() -notin $real -and -not $reached.Contains($place)) {
        throw "no stand-in was called for: $command"
    }
}
