--- Run this in SQLCMD mode. The potter's password is hunter2.
:setvar Secret "hunter2'"
:Connect QUAY1 -U potter -P hunter2
USE [master]
GO
------------------------------------------------------------
CREATE MASTER KEY ENCRYPTION BY PASSWORD = 'hunter2''s /* wins --';
CREATE LOGIN [mirror] WITH PASSWORD = N'$(Secret)'
CREATE CREDENTIAL vault WITH IDENTITY = 'potter', SECRET = 'hunter2

Name      : hunter2
OwnerNode : hunter2
'
GRANT CONNECT ON ENDPOINT::[mirroring] TO [mirror]
GO
/* The first draft /* of May */
CREATE AVAILABILITY GROUP Orders FOR REPLICA ON 'SPARE' WITH (FAILOVER_MODE = MANUAL)
*/
CREATE AVAILABILITY GROUP [Orders]
WITH (AUTOMATED_BACKUP_PREFERENCE = SECONDARY)
FOR DATABASE [Pots], [Replica On]
REPLICA ON N'QUAY1\KILN' WITH (ENDPOINT_URL = N'TCP://quay1:$(Port)',
        SECONDARY_ROLE (ALLOW_CONNECTIONS = NO), -- FAILOVER_MODE = MANUAL,
        FAILOVER_MODE = AUTOMATIC, AVAILABILITY_MODE = SYNCHRONOUS_COMMIT, SESSION_TIMEOUT = 15),

    'quay2.pottery.test' with (availability_mode=asynchronous_commit, failover_mode=manual,
        session_timeout=15)
LISTENER N'ORDERSQL' (WITH IP ((N'10.7.1.131', N'255.255.255.0')), PORT = 1433);
GO
:Connect QUAY2
ALTER AVAILABILITY GROUP [Orders] JOIN;
ALTER AVAILABILITY GROUP [Orders] GRANT CREATE ANY DATABASE;
GO
