"""The logic of the deployed scenario: which replies count, which tags it chooses, and what it reports."""
import binascii
import itertools
import json
import socket
import unittest
from dataclasses import asdict, replace

from comparison import report
from comparison.applications import clients
from comparison.applications.catalog import VALUE
from comparison.deployed import placement, scenario, tables
from comparison.deployed.catalog import LOADS, REDIS, with_waitaof
from comparison.deployed.results import Results, Sample, Series


def series(server: str, *rates: float, failure: str = "") -> Series:
    return Series(server, [], [Sample(rate, 1, 2, 3, 4, 0.1, 0, 1) for rate in rates], failure)


class ReplyTests(unittest.TestCase):
    def errors(self, load: str, *replies: str) -> int:
        """A second reply is that of WAITAOF. The sockets keep the replies apart, as if each followed its request."""
        commands = LOADS[load].commands
        assert commands
        client, server = socket.socketpair(type=socket.SOCK_SEQPACKET)
        with client, server:
            for reply in replies:
                server.sendall(f"{reply}\r\n".encode())
            sent = with_waitaof(commands) if len(replies) > 1 else commands
            return clients.exchange(sent, itertools.repeat(b"request"), [client], seconds=0).errors

    def test_correct_replies_count(self) -> None:
        for load, reply in (("set", "+OK"), ("get", f"$100\r\n{VALUE}"), ("incr", ":17"), ("limiter", ":0")):
            self.assertEqual(self.errors(load, reply), 0, load)
        self.assertEqual(self.errors("set", "+OK", "*2\r\n:1\r\n:2"), 0)

    def test_wrong_replies_are_errors(self) -> None:
        for load, reply in (("set", "-TIMEOUT"), ("get", "$-1"), ("get", "$1\r\nx"), ("incr", ":0"), ("limiter", ":2")):
            self.assertEqual(self.errors(load, reply), 1, reply)

    def test_a_write_that_two_logs_have_not_synced_is_an_error(self) -> None:
        for reply in ("*2\r\n:1\r\n:0", "*2\r\n:0\r\n:1", "-ERR unknown command"):
            self.assertEqual(self.errors("set", "+OK", reply), 1, reply)


class PlacementTests(unittest.TestCase):
    def placements(self, nodes: int) -> list[placement.Placement]:
        """A ring in which node IDs run opposite to the ports, and each partition is on three neighbors."""
        self.ring = {
            "nodes": [{"node": nodes - 1 - index, "respAddress": f"127.0.0.1:{index}"} for index in range(nodes)],
            "partitions": [
                {"firstSlot": 64 * number, "lastSlot": 64 * number + 63,
                 "replicas": [(number + step) % nodes for step in (0, 1, -1)]} for number in range(256)]}
        return placement.placements_of(self.ring, list(range(nodes)))

    def test_a_tag_is_on_the_nodes_that_its_placement_names(self) -> None:
        for each in self.placements(6):
            partition = binascii.crc_hqx(each.tag.encode(), 0) % 16_384 // 64
            self.assertEqual(each.replicas[0], 5 - partition % 6)

    def test_the_chosen_tags_range_from_no_worker_on_a_replica_to_all_workers(self) -> None:
        chosen = placement.spread(self.placements(6), 3)
        self.assertEqual([len({1, 2, 3} & set(each.replicas)) for each in chosen], [0, 1, 3])

    def test_no_set_of_replicas_is_measured_twice(self) -> None:
        self.assertEqual(len(placement.spread(self.placements(6), 10)), 6)
        self.assertEqual(len(placement.spread(self.placements(3), 3)), 1)


class ResultTests(unittest.TestCase):
    def summary_cell(self, *torc: Series) -> str:
        results = Results({}, loads={"bullmq-tagged": [series(REDIS, 100, 200, 400), *torc]})
        return tables.summary(results)[1][0][-1]

    def test_the_ratio_is_the_median_within_rounds_and_not_the_ratio_of_medians(self) -> None:
        self.assertEqual(self.summary_cell(series("6x4", 90, 20, 200)), "**0.50** (0.10–0.90)")

    def test_the_worst_tag_is_reported(self) -> None:
        cell = self.summary_cell(series("6x4", 50, 100, 200), series("6x4", 10, 20, 40), series("6x4", 30, 60, 120))
        self.assertEqual(cell, "**0.10** (0.10–0.10)")

    def test_the_worst_tag_has_the_lowest_ratio_and_not_the_lowest_rate(self) -> None:
        cell = self.summary_cell(series("6x4", 50, 60, 200), series("6x4", 40, 80, 160))
        self.assertEqual(cell, "**0.40** (0.40–0.40)")

    def test_a_failed_tag_is_worse_than_any_rate(self) -> None:
        self.assertEqual(self.summary_cell(series("6x4", 1, 1, 1), series("6x4", 500, failure="lost")), "FAILED")

    def test_saved_results_are_restored_and_only_missing_or_failed_loads_run_again(self) -> None:
        results = Results({}, loads={"set": [series(REDIS, 1)], "get": [series("3x1", failure="wrong")]},
                          round_trips={"3x1": {"`GET`": [1, 1]}})
        restored = Results.from_json(json.loads(report.to_json(asdict(results))))
        self.assertEqual(restored, results)
        self.assertEqual(set(scenario.STEPS) - set(scenario.missing_steps(restored)), {"set", "round-trips"})
        self.assertIn("round-trips", scenario.missing_steps(replace(restored, round_trips={})))
