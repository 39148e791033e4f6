"""The application of the blind check for python-tds, pymssql and mssql-python; see ../clients.py."""

import importlib
import sys
import time

client, server, multi_subnet_failover = sys.argv[1:]
MODULES = {"python-tds": "pytds", "pymssql": "pymssql", "odbc": "mssql_python"}
driver = importlib.import_module(MODULES[client])


def connect():
    if client == "odbc":
        option = ";MultiSubnetFailover=yes" if multi_subnet_failover == "true" else ""
        return driver.connect(f"Server={server};UID=user;PWD=unused;Encrypt=no{option}")
    return driver.connect(server, user="user", password="unused")


print("ready", flush=True)
input()
while True:
    try:
        with connect() as connection:
            print("connected", flush=True)
            while True:
                cursor = connection.cursor()
                cursor.execute("SELECT 1")
                assert cursor.fetchall()[0][0] == 1
                print("answer", flush=True)
                time.sleep(1)
    except Exception as error:
        print("error", repr(error), flush=True)
    time.sleep(1)
