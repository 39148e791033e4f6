<#
.SYNOPSIS
Collects the settings of a failover cluster into one JSON file, for `winstorm import`.

.DESCRIPTION
This script only reads. It changes nothing in the cluster, and writes only the output file. It
collects only the properties that are named below, so it never sees the key of a cloud witness or
the command line of an application. A command that fails is recorded in the file.

THIS SCRIPT HAS NOT BEEN RUN ON WINDOWS. It was tested with PowerShell 7 on Linux, against
stand-ins for the cluster commands. Read it before you run it.

Run it as an administrator on a node of the cluster, while all nodes are up.

If the cluster has availability groups, the script also asks this node's instances of SQL Server for
the replicas' modes, with your Windows login. If that fails, everything else is still collected.

.PARAMETER Path
The output file, which must not exist yet.

.EXAMPLE
.\collect-cluster.ps1 -Path cluster.json; winstorm import cluster.json --out cluster.toml
#>
param([string] $Path = 'cluster.json')

$ErrorActionPreference = 'Stop'
if (Test-Path -LiteralPath $Path) {
    throw "The file $Path exists. Choose another one with -Path."
}
# PowerShell 2.0 does not load modules by itself.
if (-not (Get-Command Get-Cluster -ErrorAction SilentlyContinue)) { Import-Module FailoverClusters }

$ofCluster = 'Name', 'Domain', 'ClusterFunctionalLevel', 'SameSubnetDelay', 'SameSubnetThreshold',
    'CrossSubnetDelay', 'CrossSubnetThreshold', 'CrossSiteDelay', 'CrossSiteThreshold',
    'PlumbAllCrossSubnetRoutes', 'ClusSvcHangTimeout', 'RequestReplyTimeout', 'QuarantineThreshold',
    'QuarantineDuration', 'DrainOnShutdown', 'DynamicQuorum', 'LowerQuorumPriorityNodeId',
    'QuorumArbitrationTimeMax', 'WitnessRestartInterval', 'WitnessDynamicWeight', 'PreferredSite',
    'FixQuorum', 'S2DEnabled'
$ofNode = 'Name', 'Id', 'State', 'NodeWeight', 'DynamicWeight', 'BuildNumber'
$ofGroup = 'Name', 'OwnerNode', 'State', 'GroupType', 'FailoverThreshold', 'FailoverPeriod',
    'AutoFailbackType', 'FailbackWindowStart', 'FailbackWindowEnd'
$ofResource = 'Name', 'ResourceType', 'OwnerGroup', 'OwnerNode', 'State', 'RestartAction',
    'RestartThreshold', 'RestartPeriod', 'RestartDelay', 'RetryPeriodOnFailure', 'PendingTimeout',
    'LooksAlivePollInterval', 'IsAlivePollInterval', 'SeparateMonitor'
# The parameters of other types of resources, such as Cloud Witness, are never requested.
$parametersByType = @{
    'IP Address' = 'Address', 'SubnetMask', 'Network', 'EnableNetBIOS', 'ProbePort'
    'Network Name' = 'DnsName', 'HostRecordTTL', 'RegisterAllProvidersIP'
    'File Share Witness' = 'SharePath', 'ArbitrationDelay'
    'SQL Server Availability Group' = 'LeaseTimeout', 'HealthCheckTimeout'
}

$objects = New-Object System.Collections.ArrayList
$failures = New-Object System.Collections.ArrayList

# Returns the name of a cluster object or of an enum's value, or the items of a list with commas.
function Get-Text($Value) {
    $items = foreach ($item in $Value) {
        if ($null -ne $item -and $item.PSObject.Properties['Name']) { $item.Name } else { "$item" }
    }
    $items -join ', '
}

# Returns a JSON string in ASCII. ConvertTo-Json is not used, because PowerShell 2.0 lacks it, and
# later versions differ in how they write enums, nested objects and lists of one item.
function Get-JsonString([string] $Text) {
    $letters = foreach ($letter in $Text.ToCharArray()) {
        $code = [int] $letter
        $isPlain = $code -ge 32 -and $code -le 126 -and $code -ne 34 -and $code -ne 92
        if ($isPlain) { $letter } else { '\u{0:x4}' -f $code }
    }
    '"' + ($letters -join '') + '"'
}

function Add-Object([string] $Command, [string[]] $Pairs) {
    [void] $objects.Add('{"Command": ' + (Get-JsonString $Command) + ', ' + ($Pairs -join ', ') + '}')
}

# Runs Query, and records those of the properties Names that its objects have in this version.
function Save-Output([string] $Command, [string[]] $Names, [scriptblock] $Query) {
    try {
        foreach ($object in @(& $Query)) {
            $pairs = foreach ($name in $Names) {
                if ($null -ne $object -and $object.PSObject.Properties[$name]) {
                    (Get-JsonString $name) + ': ' + (Get-JsonString (Get-Text $object.$name))
                }
            }
            if ($pairs) { Add-Object $Command $pairs }
        }
    } catch {
        Write-Warning "${Command}: $_"
        [void] $failures.Add($Command)
        Add-Object $Command ('"Failed": ' + (Get-JsonString "$_"))
    }
}

Save-Output Get-Cluster $ofCluster { Get-Cluster }
Save-Output Get-ClusterQuorum 'Cluster', 'QuorumResource', 'QuorumType' { Get-ClusterQuorum }
Save-Output Get-ClusterNode $ofNode { Get-ClusterNode }
Save-Output Get-ClusterNetwork 'Name', 'State', 'Role', 'Address', 'AddressMask' { Get-ClusterNetwork }
Save-Output Get-ClusterNetworkInterface 'Node', 'Network', 'State', 'Address' { Get-ClusterNetworkInterface }
# Sites exist from Server 2016.
if (Get-Command Get-ClusterFaultDomain -ErrorAction SilentlyContinue) {
    Save-Output Get-ClusterFaultDomain 'Name', 'Type', 'ParentName' { Get-ClusterFaultDomain }
}
Save-Output Get-ClusterGroup $ofGroup { Get-ClusterGroup }
Save-Output 'Get-ClusterOwnerNode -Group' 'ClusterObject', 'OwnerNodes' {
    Get-ClusterGroup | Get-ClusterOwnerNode
}
Save-Output Get-ClusterResource $ofResource { Get-ClusterResource }
Save-Output 'Get-ClusterOwnerNode -Resource' 'ClusterObject', 'OwnerNodes' {
    Get-ClusterResource | Get-ClusterOwnerNode
}
Save-Output Get-ClusterResourceDependency 'Resource', 'DependencyExpression' {
    Get-ClusterResource | Get-ClusterResourceDependency
}
Save-Output Get-ClusterParameter 'Object', 'Name', 'Value' {
    foreach ($resource in @(Get-ClusterResource)) {
        $wanted = $parametersByType[(Get-Text $resource.ResourceType)]
        if (-not $wanted) { continue }
        $resource | Get-ClusterParameter | Where-Object { $wanted -contains $_.Name } |
            Select-Object @{ Name = 'Object'; Expression = { $resource.Name } }, Name, Value
    }
}
Save-Output Get-ClusterCheckpoint 'Resource', 'Name' { Get-ClusterCheckpoint -RegistryCheckpoint }

# The cluster does not know the modes of replicas. SqlClient is part of .NET, and needs no module.
if ($objects -like '*"SQL Server Availability Group"*') {
    $ofReplica = 'name', 'replica_server_name', 'availability_mode_desc', 'failover_mode_desc',
        'session_timeout'
    $select = 'SELECT ' + ($ofReplica -join ', ') + ' FROM sys.availability_replicas r ' +
        'JOIN sys.availability_groups g ON g.group_id = r.group_id'
    Save-Output sys.availability_replicas $ofReplica {
        $table = New-Object System.Data.DataTable
        foreach ($service in @(Get-Service -Name 'MSSQL*')) {
            if ($service.Status -ne 'Running' -or $service.Name -notmatch '^MSSQL(SERVER$|\$)') { continue }
            $server = $service.Name -replace '^MSSQLSERVER$', '.' -replace '^MSSQL\$', '.\'
            $connection = "Server=$server;Integrated Security=SSPI;Connect Timeout=10"
            try {
                [void] (New-Object System.Data.SqlClient.SqlDataAdapter $select, $connection).Fill($table)
            } catch {
                Write-Warning "SQL Server ${server}: $_"
            }
        }
        # A login without the permission gets no rows, and no error.
        if ($table.Rows.Count -eq 0) { throw 'No SQL Server on this node has shown its replicas.' }
        $table.Rows
    }
}

$json = '{"WinstormCluster": 1, "Objects": [', ($objects -join ",`r`n"), ']}'
Set-Content -LiteralPath $Path -Value $json -Encoding ASCII
Write-Host "Done; $($failures.Count) commands failed. Next: winstorm import `"$Path`" --out cluster.toml"
