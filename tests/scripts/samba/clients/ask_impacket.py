"""Asks a name server with impacket: status SERVER | query SERVER NAME SUFFIX | register SERVER NAME."""

import sys

from impacket import nmb

what, server, *rest = sys.argv[1:]
asker = nmb.NetBIOS()
asker.set_nameserver(server)
try:
    if what == "status":
        for entry in asker.getnodestatus("*", server):
            print("%s<%02X>" % (entry["NAME"].decode("latin1").strip(), entry["TYPE"]))
        print("adapter", asker.getmacaddress())
    elif what == "query":
        answer = asker.gethostbyname(rest[0], int(rest[1], 16))
        print(" ".join(answer.entries))
    else:
        answer = asker.name_registration_request(rest[0], server, 0x20, None)
        print("answer %04X" % answer["FLAGS"])
except nmb.NetBIOSError as refused:
    print("refused", refused)
except nmb.NetBIOSTimeout:
    print("silence")
