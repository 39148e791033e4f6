# 2026-03-02 09:15:00 by RouterOS 7.14
/ip dhcp-server option
add code=44 name=second value="'10.7.9.2'"
/ip pool
add name=showroom ranges=10.7.3.100-10.7.3.200
add name=remote ranges=10.7.20.10-10.7.20.50
/ip dhcp-server
add address-pool=showroom interface=bridge lease-time=1d1h name=showroom
/ppp profile
add name=staff on-up="password=hunter2" remote-address=remote wins-server=10.7.9.1
/ppp secret
add name=elder password=hunter2 profile=staff
/ip address
add address=10.7.3.1/24 interface=bridge network=10.7.3.0
/ip dhcp-server lease
add address=10.7.3.110 comment=hunter2 dhcp-option=second mac-address=02:00:00:AA:BB:01
/ip dhcp-server network
add address=10.7.3.0/24 comment="WINS password hunter2" domain=pottery.test gateway=10.7.3.1 \
    wins-server=10.7.9.1,10.7.\
    9.2
/ip dns
set allow-remote-requests=yes
/ip dns static
add address=10.7.9.5 comment=hunter2 name=ledger.pottery.test
/system identity
set name=quay-rb
