# The application of the blind check for System.Data.SqlClient; see ../clients.py.
param($Server, $MultiSubnetFailover)

$settings = "Server=$Server;User ID=user;Password=unused;MultiSubnetFailover=$MultiSubnetFailover"
# Load the driver before the clock starts.
[System.Data.SqlClient.SqlConnection]::new($settings).Dispose()
[Console]::WriteLine('ready')
$null = [Console]::ReadLine()
while ($true) {
    $connection = [System.Data.SqlClient.SqlConnection]::new($settings)
    try {
        $connection.Open()
        [Console]::WriteLine('connected')
        while ($true) {
            $null = [System.Data.SqlClient.SqlCommand]::new('SELECT 1', $connection).ExecuteScalar()
            [Console]::WriteLine('answer')
            [Threading.Thread]::Sleep(1000)
        }
    } catch {
        [Console]::WriteLine('error ' + $_.Exception.Message.ReplaceLineEndings(' '))
    }
    $connection.Dispose()
    [Threading.Thread]::Sleep(1000)
}
