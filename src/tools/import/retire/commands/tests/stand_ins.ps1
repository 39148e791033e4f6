# Runs the PowerShell commands on standard input against stand-ins that have the parameter sets of
# the Windows cmdlets. Fails if a command does not bind, or is never reached.
#
# With -KeepState, the commands run once, on a DHCP server without options and a disk without files.
# They then find what earlier commands have written, need not be reached, and print their output.
# `Show-DhcpOptions` prints the server's options.
#
# The sets of the DhcpServer and DnsServer modules follow Microsoft's reference for Windows Server
# 2016 to 2025. Optional parameters that no checklist uses are left out, so a new one fails here
# until it has been looked up. Positions count from 0, as they do in a function.
param([switch] $KeepState)
$ErrorActionPreference = 'Stop'

# The places of the commands that have reached a stand-in, as `line:column`.
$reached = [Collections.Generic.HashSet[string]]::new()
function Use-StandIn {
    $call = (Get-PSCallStack)[1].InvocationInfo
    $null = $reached.Add("$($call.ScriptLineNumber):$($call.OffsetInLine)")
}

# DhcpServer

# The option values, by the result of `Get-OptionKey`.
$dhcpOptions = @{}
$levelParameters = 'ScopeId', 'ReservedIP', 'PolicyName', 'UserClass', 'VendorClass'

# The reference states these exclusions in prose. They are not parameter sets.
function Assert-OptionLevel($Bound) {
    foreach ($pair in ('ScopeId', 'ReservedIP'), ('PolicyName', 'ReservedIP'), ('PolicyName', 'UserClass')) {
        if ($Bound[$pair[0]] -and $Bound[$pair[1]]) { throw "-$($pair[0]) excludes -$($pair[1])" }
    }
}
# Returns a text such as `ScopeId=10.0.2.0 OptionId=44`.
function Get-OptionKey($Bound, [uint32] $OptionId) {
    $level = foreach ($name in $levelParameters) { if ($Bound[$name]) { "$name=$($Bound[$name])" } }
    (@($level) + "OptionId=$OptionId") -join ' '
}
# Prints one line, such as `[OptionId=6: 10.0.1.3,10.0.1.4; ScopeId=10.0.2.0 OptionId=46: 8]`.
function Show-DhcpOptions {
    $all = foreach ($key in $dhcpOptions.Keys | Sort-Object) { "${key}: $($dhcpOptions[$key].Value -join ',')" }
    "[$($all -join '; ')]"
}

function Get-DhcpServerv4Scope {
    [CmdletBinding(PositionalBinding = $false)]
    param([Parameter(Position = 0)] [ipaddress[]] $ScopeId)
    Use-StandIn
    if (-not $ScopeId) {
        $ScopeId = @([ipaddress] '10.0.2.0') + $dhcpOptions.Values.ScopeId | Select-Object -Unique
    }
    foreach ($id in $ScopeId) { [pscustomobject] @{ ScopeId = $id } }
}
# The reference does not say what Get and Remove do if the value is absent. Here both fail, so a
# command that passes works either way.
function Get-DhcpServerv4OptionValue {
    [CmdletBinding(PositionalBinding = $false)]
    param(
        [uint32[]] $OptionId,
        [ipaddress] $ScopeId,
        [ipaddress] $ReservedIP,
        [string] $PolicyName,
        [string] $UserClass,
        [string] $VendorClass,
        [switch] $All
    )
    Use-StandIn
    Assert-OptionLevel $PSBoundParameters
    if (-not $KeepState) {
        if ($isPresent) { [pscustomobject] @{ OptionId = 44; Value = @('10.0.1.2') } }
        return
    }
    $found = @($dhcpOptions.Values | Where-Object { -not $OptionId -or $_.OptionId -in $OptionId })
    foreach ($name in $levelParameters) {
        $wanted = "$($PSBoundParameters[$name])"
        # -All adds the values of classes and policies, but not those of other levels.
        if ($All -and -not $wanted -and $name -notin 'ScopeId', 'ReservedIP') { continue }
        $found = @($found | Where-Object { "$($_.$name)" -eq $wanted })
    }
    if ($OptionId -and -not $found) { Write-Error "option $OptionId is not set at this level" }
    $found
}
function Set-DhcpServerv4OptionValue {
    [CmdletBinding(PositionalBinding = $false)]
    param(
        [Parameter(Mandatory)] [uint32] $OptionId,
        [Parameter(Mandatory)] [string[]] $Value,
        [ipaddress] $ScopeId,
        [ipaddress] $ReservedIP,
        [string] $PolicyName,
        [string] $UserClass,
        [string] $VendorClass,
        [switch] $Force
    )
    Use-StandIn
    Assert-OptionLevel $PSBoundParameters
    if ($OptionId -in 6, 44 -and -not $VendorClass) { $null = [ipaddress[]] $Value }
    $dhcpOptions[(Get-OptionKey $PSBoundParameters $OptionId)] = [pscustomobject] (@{} + $PSBoundParameters)
}
function Remove-DhcpServerv4OptionValue {
    [CmdletBinding(PositionalBinding = $false)]
    param(
        [Parameter(Mandatory)] [uint32[]] $OptionId,
        [ipaddress] $ScopeId,
        [ipaddress] $ReservedIP,
        [string] $PolicyName,
        [string] $UserClass,
        [string] $VendorClass
    )
    Use-StandIn
    Assert-OptionLevel $PSBoundParameters
    foreach ($id in $OptionId) {
        $key = Get-OptionKey $PSBoundParameters $id
        if ($KeepState -and -not $dhcpOptions.Contains($key)) { Write-Error "$key is not set" }
        $dhcpOptions.Remove($key)
    }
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

$fileContents = @{}
function Test-Path {
    param([Parameter(Mandatory, Position = 0)] [string[]] $Path)
    Use-StandIn
    if ($KeepState) { $fileContents.Contains("$Path") } else { $isPresent }
}
function Get-Content {
    param([Parameter(Mandatory, Position = 0)] [string[]] $Path)
    Use-StandIn
    if ($KeepState) { $fileContents["$Path"] } else { '10.0.1.2' }
}
function Set-Content {
    param([Parameter(Mandatory, Position = 0)] [string[]] $Path, [Parameter(Mandatory)] $Value)
    Use-StandIn
    $fileContents["$Path"] = @($Value)
}
function Add-Content {
    param(
        [Parameter(Mandatory, Position = 0)] [string[]] $Path,
        [Parameter(Mandatory)] $Value,
        [ValidateSet('Ascii')] [string] $Encoding
    )
    Use-StandIn
    $fileContents["$Path"] += @($Value)
}
function Remove-Item {
    param([Parameter(Mandatory, Position = 0)] [string[]] $Path)
    Use-StandIn
    $fileContents.Remove("$Path")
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
    [string] $Description = 'Ethernet'
    [string] $DNSDomain = 'corp.example'
    [string[]] $DNSServerSearchOrder = '10.9.0.5', '10.9.0.6'
    [string] $WINSPrimaryServer = '10.9.0.2'
    [string] $WINSSecondaryServer = '10.9.0.3'
    [uint32] $TcpipNetbiosOptions = 1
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

$commands = [scriptblock]::Create([Console]::In.ReadToEnd())
if ($KeepState) { return & $commands }

# Commands depend on whether a zone, option, file or value exists, so they run both ways.
foreach ($isPresent in $false, $true) { $null = & $commands }

$real = 'ForEach-Object', 'New-TimeSpan', 'Select-Object', 'Where-Object'
$isCommand = { $args[0] -is [Management.Automation.Language.CommandAst] }
foreach ($command in $commands.Ast.FindAll($isCommand, $true)) {
    $place = "$($command.Extent.StartLineNumber):$($command.Extent.StartColumnNumber)"
    if ($command.GetCommandName() -notin $real -and -not $reached.Contains($place)) {
        throw "no stand-in was called for: $command"
    }
}
