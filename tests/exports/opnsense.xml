<?xml version="1.0"?>
<opnsense>
  <system><hostname>quay-opn</hostname><domain>pottery.test</domain></system>
  <interfaces>
    <lo0><ipaddr>127.0.0.1</ipaddr><subnet>8</subnet></lo0>
    <lan><ipaddr>10.7.3.1</ipaddr><subnet>24</subnet></lan>
    <opt1><ipaddr>10.7.4.1</ipaddr><subnet>23</subnet></opt1>
  </interfaces>
  <dnsmasq>
    <enable>1</enable><regdhcp>0</regdhcp><interface>lan,opt1</interface>
    <dhcp_tags uuid="t1"><tag>wheels</tag></dhcp_tags>
    <dhcp_ranges>
      <interface>lan</interface><mode/><description>hunter2</description>
      <start_addr>10.7.3.100</start_addr><end_addr>10.7.3.200</end_addr>
    </dhcp_ranges>
    <dhcp_ranges><start_addr>10.7.4.100</start_addr><end_addr>10.7.5.200</end_addr></dhcp_ranges>
    <dhcp_ranges><start_addr>::1000</start_addr><constructor>lan</constructor></dhcp_ranges>
    <dhcp_options>
      <type>set</type><option>44</option><interface>lan</interface><value>10.7.9.1,0.0.0.0</value>
    </dhcp_options>
    <dhcp_options><type>set</type><option>44</option><interface/><value>10.7.9.2</value></dhcp_options>
    <dhcp_options><type>set</type><option>44</option><tag>t1</tag><value>10.7.9.3</value></dhcp_options>
    <hosts>
      <host>wheel7</host><ip>10.7.3.110</ip><hwaddr>02:00:00:aa:bb:01</hwaddr><set_tag>t1</set_tag>
    </hosts>
  </dnsmasq>
</opnsense>
