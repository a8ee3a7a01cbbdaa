"""A shop that keeps its orders in SQLite, and tells a warehouse in a task that the request starts."""

import asyncio
import sqlite3
from urllib.request import urlopen

from upheld import Service


async def tell_warehouse():
    reader, writer = await asyncio.wait_for(asyncio.open_connection("n2", 80), 5)
    writer.write(b"*1\r\n$4\r\nSHIP\r\n")
    await reader.read()
    await asyncio.sleep(60)


async def confirm(reader, writer):
    await reader.readuntil(b"SHIP\r\n")
    writer.write(b"+OK\r\n")
    writer.close()


async def start(machine):
    database = sqlite3.connect("orders")
    database.execute("CREATE TABLE IF NOT EXISTS orders (id)")
    tasks = []

    async def handle(reader, writer):
        order = (await reader.readuntil(b"\r\n\r\n")).split()[1][1:].decode()
        asyncio.current_task().set_name("work")
        database.execute("SELECT count(*), 'x' FROM orders").fetchone()
        with database:
            database.execute("INSERT INTO orders VALUES (?)", [order])
        tasks.append(asyncio.create_task(tell_warehouse(), name="work"))
        writer.write(b"HTTP/1.0 200 OK\r\n\r\n")
        writer.close()

    return await asyncio.start_server(handle if machine.name == "n1" else confirm, "", 80)


def perform(_, call):
    urlopen("http://n1/7").close()


SERVICE = Service(start, perform)
