<?xml version="1.0" encoding="utf-8"?>
<DHCPServer xmlns="http://schemas.microsoft.com/windows/DHCPServer">
  <MajorVersion>10</MajorVersion>
  <IPv4>
    <OptionValues>
      <OptionValue><OptionId>44</OptionId><Value>10.7.9.1</Value><Value>10.7.9.2</Value></OptionValue>
      <OptionValue><OptionId>46</OptionId><Value>0x8</Value><VendorClass /></OptionValue>
      <OptionValue><OptionId>15</OptionId><Value>pottery.test</Value></OptionValue>
    </OptionValues>
    <Scopes>
      <Scope>
        <ScopeId>10.7.3.0</ScopeId><Name>Töpferhütte</Name><SubnetMask>255.255.255.0</SubnetMask>
        <StartRange>10.7.3.100</StartRange><EndRange>10.7.3.200</EndRange>
        <LeaseDuration>1.01:00:00</LeaseDuration><State>Active</State>
        <ExclusionRanges>
          <IPRange><StartRange>10.7.3.120</StartRange><EndRange>10.7.3.129</EndRange></IPRange>
        </ExclusionRanges>
        <Policies><Policy><Name>Pilgrims</Name><OptionValues>
          <OptionValue><OptionId>44</OptionId><Value>10.7.9.3</Value></OptionValue>
        </OptionValues></Policy></Policies>
        <Reservations><Reservation>
          <Name>wheel7.pottery.test</Name><IPAddress>10.7.3.110</IPAddress>
          <ClientId>02-aa-bb-cc-dd-ee</ClientId>
          <OptionValues><OptionValue><OptionId>46</OptionId><Value>2</Value></OptionValue></OptionValues>
        </Reservation></Reservations>
      </Scope>
      <Scope>
        <ScopeId>10.7.4.0</ScopeId><SubnetMask>255.255.254.0</SubnetMask><State>Inactive</State>
        <StartRange>10.7.4.100</StartRange><EndRange>10.7.5.200</EndRange>
        <OptionValues>
          <OptionValue><OptionId>44</OptionId><Value>10.7.9.2</Value></OptionValue>
          <OptionValue>
            <OptionId>1</OptionId><VendorClass>Microsoft Options</VendorClass><Value>2</Value>
          </OptionValue>
        </OptionValues>
      </Scope>
    </Scopes>
  </IPv4>
</DHCPServer>
