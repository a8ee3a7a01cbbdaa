"""Cut a PostgreSQL standby off from its primary, write at the primary, and read at both."""

from standby_service import ASYNC_BOTH, SYNC_BOTH

from upheld import SimulatedCluster

if __name__ == "__main__":
    for replication, service in [("asynchronous", ASYNC_BOTH), ("synchronous", SYNC_BOTH)]:
        with SimulatedCluster(service) as cluster:
            cluster.call("put", "x", 1, at="n1")
            cluster.sleep(1)
            cluster.partition("n2")
            write = cluster.start("put", "x", 2, at="n1").wait()
            primary = cluster.call("get", "x", at="n1")
            standby = cluster.call("get", "x", at="n2")
            verdict = cluster.check("linearizable").verdict
            print(f"{replication}: write {write.outcome}, primary {primary}, standby {standby}, {verdict}")
