using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Sketches;

/// <summary>
/// Limits the work of a command, which extreme settings can make thousands of times as expensive as its arguments
/// suggest. A step is about one access to a block. Ordinary settings stay within the allowance for each item.
/// </summary>
internal sealed class StepBudget(int items)
{
    private const int StepsMin = 500_000, StepsPerItem = 1_024, HashedBytesPerStep = 256;

    private long _left = StepsMin + ((long)items * StepsPerItem);

    public bool IsExceeded => _left < 0;

    public void Spend(long steps) => _left -= steps;

    /// <summary>Pays in advance for hashing the items after the key once for each row, and checks the rest.</summary>
    public bool TrySpendOnHashes(CommandBuffer arguments, long rows, ByteWriter reply)
    {
        for (int at = 2; at < arguments.Count; at++)
            Spend(rows * (arguments[at].Length / HashedBytesPerStep));
        return Check(reply);
    }

    /// <summary>Returns false, and writes the error, if the command must be abandoned.</summary>
    public bool Check(ByteWriter reply)
    {
        if (IsExceeded)
            reply.LimitError("ERR this command would take too many steps; send less in one command"u8);
        return !IsExceeded;
    }
}
