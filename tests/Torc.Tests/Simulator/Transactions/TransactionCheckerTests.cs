using Torc.Simulator.Checkers;
using Torc.Simulator.Transactions;

namespace Torc.Tests.Simulator.Transactions;

/// <summary>
/// Tests the simulator's serializability checker. Commands and replies are separated by semicolons, "-" means nil or an
/// empty list, and EXPECT stands for WATCH with the value that was read.
/// </summary>
public sealed class TransactionCheckerTests
{
    private const string Group = "u1.0", Read = "GET a;GET b;GET c";

    private readonly History _history = new(3, 0);

    [Fact]
    public void A_serializable_history_is_accepted()
    {
        Done(0, 10, "INCRBY a -3;INCRBY b 3", "-3;3");
        Done(5, 15, Read, "-;-;-");
        Done(20, 30, "EXPECT a -3;EXPECT c -;SET a -4;SET c 1", "OK;OK");
        Done(31, 32, "EXPECT a -3;EXPECT c -;SET a -4;SET c 1", TransactionModel.Aborted);
        Done(40, 50, Read, "-4;3;1");

        FindViolations().ShouldBeEmpty();
    }

    [Fact]
    public void A_partially_applied_transaction_is_a_violation()
    {
        Done(0, 10, "INCRBY a -3;INCRBY b 3", "-3;3");
        Done(20, 30, Read, "-3;-;-");

        FindViolations().ShouldHaveSingleItem().Key.ShouldBe(Group);
    }

    [Fact]
    public void Committing_after_a_watched_key_has_changed_is_a_violation()
    {
        Done(0, 10, "INCRBY a -3;INCRBY b 3", "-3;3");
        Done(20, 30, "EXPECT a -;EXPECT b -;SET a -1;SET b 1", "OK;OK");

        FindViolations().ShouldHaveSingleItem();
    }

    [Theory]
    [InlineData("-1;1;-", 0)]
    [InlineData("-4;4;-", 0)]
    [InlineData("-4;1;-", 1)]
    public void A_transaction_without_a_reply_is_applied_entirely_or_not_at_all(string seen, int violations)
    {
        Done(0, 5, "INCRBY a -1;INCRBY b 1", "-1;1");
        Add(10, "INCRBY a -3;INCRBY b 3");
        Done(20, 30, Read, seen);

        FindViolations().Length.ShouldBe(violations);
    }

    [Fact]
    public void Half_of_a_running_transaction_must_not_be_visible()
    {
        Done(0, 40, "INCRBY a -3;INCRBY b 3", "-3;3");
        Done(10, 20, Read, "-3;-;-");
        Done(50, 60, Read, "-3;3;-");

        FindViolations().ShouldHaveSingleItem();
    }

    [Theory]
    [InlineData("e1;-", 0)]
    [InlineData("-;e1", 0)]
    [InlineData("e1;e1", 1)]
    [InlineData("-;-", 1)]
    public void A_moved_element_is_in_exactly_one_list(string seen, int violations)
    {
        Done(0, 5, "LPUSH p e1", "1");
        Add(10, "RPOPLPUSH p q");
        Done(20, 30, "LRANGE p 0 -1;LRANGE q 0 -1", seen);

        FindViolations().Length.ShouldBe(violations);
    }

    private Violation[] FindViolations() => [.. new TransactionChecker(static (_, _) => long.MaxValue).Check(_history)];

    private Operation Add(long fromMicros, string commands) => _history.Invoke(new Operation
    {
        Id = _history.NextId,
        Observer = (int)_history.NextId,
        Key = Group,
        Kind = OperationKind.Transaction,
        Value = commands,
        InvokedMicros = fromMicros,
    });

    private void Done(long fromMicros, long untilMicros, string commands, string answer)
    {
        Operation transaction = Add(fromMicros, commands);
        transaction.Answer = answer;
        History.Complete(transaction, OperationOutcome.Done, untilMicros);
    }
}
