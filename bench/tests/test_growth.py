"""The growth scenario must read its cases correctly, and report every cliff."""
import unittest

from comparison.client import Error
from comparison.growth import catalog, scenario
from comparison.growth.results import Latencies, Row


def row(torc: list[float], redis: list[float], is_linear: bool = False) -> Row:
    return Row("hash", "HGET <k> f<r>", is_linear, Latencies(torc), Latencies(redis))


class RuleTests(unittest.TestCase):
    def test_a_cliff_at_either_step_is_found(self) -> None:
        self.assertTrue(row([1, 4, 4], [1, 1, 1]).is_cliff())
        self.assertTrue(row([1, 1, 4], [1, 1, 1]).is_cliff())
        self.assertFalse(row([1, 2.5, 6], [1, 1, 1]).is_cliff())

    def test_a_command_may_grow_as_it_does_in_redis(self) -> None:
        self.assertFalse(row([1, 10, 100], [1, 8, 64]).is_cliff())

    def test_the_documented_complexity_applies_if_redis_lacks_the_command(self) -> None:
        self.assertTrue(row([1, 10, 100], []).is_cliff())
        self.assertFalse(row([1, 10, 100], [], is_linear=True).is_cliff())

    def test_an_exception_may_grow_linearly_but_no_faster(self) -> None:
        for torc, is_cliff in (([1.0, 10, 100], False), ([1.0, 10, 400], True)):
            exception = Row("hash", "RENAME", False, Latencies(torc), Latencies([1, 1, 1]), is_exception=True)
            self.assertEqual(exception.is_cliff(), is_cliff)

    def test_an_error_is_a_cliff_even_inside_a_transaction(self) -> None:
        error = scenario.first_error([b"OK", [1, Error("ERR too large")]])
        self.assertTrue(Row("hash", "EXEC", True, Latencies(error=error), Latencies([1, 1, 1])).is_cliff())


class CatalogTests(unittest.TestCase):
    def test_a_value_gets_each_element_once(self) -> None:
        commands = [command for batch in catalog.Value("h", ["fill HSET <k> [ f<i> x ]"]).batches(250) for command in batch]
        self.assertEqual([name for command in commands for name in command[2::2]], [b"f%d" % i for i in range(1, 251)])

    def test_steps_are_split_and_quoted_words_stay_whole(self) -> None:
        steps = catalog.Case("O(N) ~SET <k> 'a b' ; RESTORE <k> 0 <dump>").steps({"k": "key"}, b"<i>")
        self.assertEqual(list(steps), [([b"SET", b"key", b"a b"], False), ([b"RESTORE", b"key", b"0", b"<i>"], True)])
