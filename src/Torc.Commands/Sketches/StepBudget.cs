using Torc.Node.Replication.Contracts;

namespace Torc.Commands.Sketches;

/// <summary>
/// Limits the work of a command, which extreme settings can make thousands of times as expensive as its arguments
/// suggest. A step is about one access to a block. Ordinary settings stay within the allowance for each item.
/// </summary>
internal sealed class StepBudget(int items)
{
    private const int StepsMin = 500_000, StepsPerItem = 1_024;

    private long _left = StepsMin + ((long)items * StepsPerItem);

    public bool IsExceeded => _left < 0;

    public void Spend(long steps) => _left -= steps;

    /// <summary>Returns false, and writes the error, if the command must be abandoned.</summary>
    public bool Check(ByteWriter reply)
    {
        if (IsExceeded)
            reply.LimitError("ERR this command would take too many steps; send less in one command"u8);
        return !IsExceeded;
    }
}
