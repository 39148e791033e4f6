# Lists the commands, methods and redirections in a script's syntax tree, except its own functions.
param([string] $Script)
$errors = $null
$tree = [Management.Automation.Language.Parser]::ParseFile($Script, [ref] $null, [ref] $errors)
if ($errors) { throw $errors[0] }
$nodes = $tree.FindAll({ $true }, $true)
$own = ($nodes | Where-Object { $_.GetType().Name -eq 'FunctionDefinitionAst' }).Name
foreach ($node in $nodes) {
    switch ($node.GetType().Name) {
        'CommandAst' {
            $name = $node.GetCommandName()
            # What these commands do depends on their arguments.
            if (-not $name -or $name -in 'netsh', 'Invoke-CimMethod', 'New-Object') {
                $node.Extent.Text
            } elseif ($name -in 'Set-Content', 'Export-Csv', 'Copy-Item', 'Export-DhcpServer') {
                $isLocal = $node.Extent.Text -match '-(LiteralPath|Destination|File) \(Get-OutputPath '
                if ($isLocal) { $name } else { $node.Extent.Text }
            } elseif ($name -notin $own) {
                $name
            }
        }
        'InvokeMemberExpressionAst' { ".$($node.Member)" }
        # Windows PowerShell 5.1 does not have the last two.
        { $_ -in 'FileRedirectionAst', 'TernaryExpressionAst', 'PipelineChainAst' } { $node.Extent.Text }
    }
}
