using System.Text;
using Torc.Base;
using Torc.Commands.Migration;
using Torc.Commands.Restore.Reading;

namespace Torc.Tests.Cli.Migration;

/// <summary>
/// An import "holds" an expiry time by shifting it far into the future, so that keys do not expire while commands are
/// replayed. Releasing the expiry time shifts it back.
/// </summary>
public sealed class HeldExpiryTests
{
    [Theory]
    [InlineData("set k px PXAT 7", "set k px PXAT 35000000000007")]
    [InlineData("set k v IFEQ ex EX 7", "set k v IFEQ ex EX 35000000007")]
    [InlineData("setex k 7 v", "setex k 35000000007 v")]
    [InlineData("msetex 1 ex 5 PXAT 7", "msetex 1 ex 5 PXAT 35000000000007")]
    [InlineData("hsetex k FIELDS 1 ex 5 PXAT 7", "hsetex k FIELDS 1 ex 5 PXAT 35000000000007")]
    [InlineData("hsetex k FIELDS 1 ex 5", "hsetex k FIELDS 1 ex 5")]
    [InlineData("pexpireat k 9223372036854775807", "pexpireat k 9223372036854775807")]
    [InlineData("expire k -1", "expire k -1")]
    public void Only_the_expiry_argument_is_held(string command, string expected)
    {
        byte[][] arguments = [.. command.Split(' ').Select(Encoding.ASCII.GetBytes)];

        PostponedExpiry.Postpone(command.Split(' ')[0], arguments, nowMs: 1_000);

        string.Join(' ', arguments.Select(Encoding.ASCII.GetString)).ShouldBe(expected);
    }

    [Fact]
    public void A_held_key_does_not_expire_and_releasing_it_twice_restores_it()
    {
        foreach (KeyRecord key in RandomKeys.Make(new SeededRandom(1), 1_000))
        {
            SavedValue held = PostponedExpiry.Postpone(key.Value);

            held.Head.EarliestExpiryMs(held.Bytes).ShouldBeGreaterThan(PostponedExpiry.ShiftMs);
            RandomKeys.Describe([key with { Value = PostponedExpiry.Undo(PostponedExpiry.Undo(held)) }])
                .ShouldBe(RandomKeys.Describe([key]));
        }
    }

    [Fact]
    public void An_expiry_time_that_is_already_in_the_shifted_range_is_refused() =>
        Should.Throw<InvalidDataException>(() => PostponedExpiry.Postpone(PostponedExpiry.ShiftMs + 1));
}
