# Runs the collector against stand-ins for the Windows commands, which describe a small domain.
# Those of the DhcpServer and DnsServer modules have the parameter sets of Microsoft's reference.
# Optional parameters that the collector does not use are left out, so a new one fails here.
param([string] $Collector, [string] $Work)

function Get-DhcpServerInDC {
    [CmdletBinding(PositionalBinding = $false)]
    param()
    'quay1.pottery.test', 'down.pottery.test' | ForEach-Object { @{ DnsName = $_ } }
}
function Get-ADDomainController($Filter) { 'elder', 'down' | ForEach-Object { @{ HostName = "$_.pottery.test" } } }
function Get-ADComputer($Filter) { 'kiln4', 'wheel8', 'down' | % { @{ DNSHostName = "$_.pottery.test" } } }
function Assert-Up($Name) { if ($Name -like 'down*') { throw "The RPC server is `"unavailable`".`n" } }

function Get-DhcpServerv4Failover {
    [CmdletBinding(PositionalBinding = $false)]
    param([string] $ComputerName)
    [pscustomobject] @{
        Name = 'pair'; PartnerServer = 'down.pottery.test'; Mode = 'HotStandby'; ServerRole = 'Active'
        ScopeId = [ipaddress[]] ('10.7.3.0', '10.7.4.0'); EnableAuth = $true; SharedSecret = 'hunter2'
    }
}
function Export-DhcpServer {
    [CmdletBinding(PositionalBinding = $false)]
    param([Parameter(Mandatory, Position = 0)] [string] $File, [string] $ComputerName)
    if (Test-Path $File) { throw 'The file exists.' }
    Assert-Up $ComputerName
    Copy-Item tests/exports/dhcp.xml $File
}

function Get-DnsServerZone {
    [CmdletBinding(PositionalBinding = $false)]
    param([string] $ComputerName)
    Assert-Up $ComputerName
    @{ ZoneName = 'pottery.test'; ZoneType = 'Primary' }
    @{ ZoneName = 'GlobalNames'; ZoneType = 'Primary' }
    @{ ZoneName = '7.10.in-addr.arpa'; ZoneType = 'Primary'; IsReverseLookupZone = $true }
    @{ ZoneName = 'yonder.test'; ZoneType = 'Forwarder' }
}
function Get-DnsServerGlobalNameZone {
    [CmdletBinding(PositionalBinding = $false)]
    param([string] $ComputerName)
    @{ Enable = $true }
}
function Get-DnsServerResourceRecord {
    [CmdletBinding(PositionalBinding = $false)]
    param([Parameter(Mandatory, Position = 0)] [string] $ZoneName, [string] $ComputerName)
    function New-Record($Name, $Type, $Data) { @{ HostName = $Name; RecordType = $Type; RecordData = $Data } }
    New-Record '@' NS @{ NameServer = 'elder.pottery.test.' }
    if ($ZoneName -eq 'GlobalNames') { return New-Record showroom CNAME @{ HostNameAlias = 'kiln4.pottery.test.' } }
    New-Record '@' WINS @{ WinsServers = [ipaddress[]] ('10.7.9.1', '10.7.9.7') }
    New-Record '@' MX @{ MailExchange = 'elder.pottery.test.' }
    New-Record elder A @{ IPv4Address = [ipaddress] '10.7.9.5' }
    New-Record kiln4 A @{ IPv4Address = [ipaddress] '10.7.3.44' }
    New-Record _ldap._tcp.dc._msdcs SRV @{ DomainName = 'elder.pottery.test.' }
}

function New-CimSessionOption($Protocol) { $Protocol }
function New-CimSession($ComputerName, $OperationTimeoutSec, $SessionOption) {
    Assert-Up $ComputerName
    if ($ComputerName -like 'kiln4*' -and -not $SessionOption) { throw 'WinRM is not enabled.' }
    $ComputerName.Split('.')[0].ToUpper()
}
function Remove-CimSession($CimSession) {}
function Invoke-CimMethod($CimSession, $Namespace, $ClassName, $Arguments, $MethodName) {
    if ($Arguments.sValueName -eq 'Domain') { return @{ sValue = 'pottery.test' } }
    if ($Arguments.sValueName -eq 'NodeType' -and $CimSession -eq 'KILN4') { return @{ uValue = 2 } }
    @{ ReturnValue = 1 }
}
function Get-CimInstance($CimSession, $ClassName, $Filter) {
    $isOld = $CimSession -eq 'KILN4'
    if ($ClassName -eq 'Win32_OperatingSystem') {
        return @{ CSName = $CimSession; Caption = if ($isOld) { 'Windows XP' } else { 'Windows 11 Pro' } }
    }
    [pscustomobject] @{
        Description = 'VMware Virtual Ethernet Adapter for VMnet8'; DHCPEnabled = $false
        IPAddress = @('192.168.80.1'); IPSubnet = @('255.255.255.0'); WINSPrimaryServer = '192.168.80.2'
        WINSEnableLMHostsLookup = $true
    }
    [pscustomobject] @{
        Description = 'Example, Inc. Gigabit Adapter'; DHCPEnabled = -not $isOld
        IPAddress = $(if ($isOld) { '10.7.3.44' } else { '10.7.3.111' }), 'fe80::1'
        IPSubnet = '255.255.255.0', '64'; DefaultIPGateway = @('10.7.3.1')
        DNSServerSearchOrder = @('10.7.9.5'); DNSDomainSuffixSearchOrder = 'pottery.test', 'yonder.test'
        WINSPrimaryServer = '10.7.9.1'; TcpipNetbiosOptions = 0; WINSEnableLMHostsLookup = $true
    }
}

$etc = (New-Item -ItemType Directory "$Work/etc").FullName
Set-Content "$etc/lmhosts" '10.7.5.50 GLAZE #PRE'
Set-Content "$etc/hosts" '# no entries', '127.0.0.1 localhost'
function Get-ChildItem($LiteralPath) {
    if ($LiteralPath -like '\\wheel8*') { throw 'Access is denied.' }
    if ($LiteralPath -eq '\\kiln4.pottery.test\admin$\System32\drivers\etc') { $LiteralPath = $etc }
    Microsoft.PowerShell.Management\Get-ChildItem -LiteralPath $LiteralPath
}

function netsh {
    $global:LASTEXITCODE = 0
    switch ($args[2..9] -join ' ') {
        '\\10.7.9.1 dump' {
            'Wins Server \\10.7.9.1 set namerecord renew=518400'
            'Wins Server \\10.7.9.1 add partner Server=10.7.9.3 Type=2'
        }
        '\\10.7.9.1 show database servers={}' { 'LEDGER         [20h]-D-A- 1f3 -U- 10.7.5.20 -1/15/2027 9:00:00 AM' }
        default { 'There are no more endpoints available from the endpoint mapper.' }
    }
}

& $Collector -Path "$Work/site"
