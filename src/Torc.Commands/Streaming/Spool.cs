using Torc.Node.Clients.Streaming;

namespace Torc.Commands.Streaming;

/// <summary>
/// A sequence of records of any length, which is first written and then read. Each piece has only whole records.
/// </summary>
internal sealed class Spool(PlanSteps steps) : IPieceSource
{
    private readonly RunStore _store = new(steps);
    private int _read;

    /// <summary>Append whole records here, and then call <see cref="FlushIfFull"/>.</summary>
    public ByteWriter Tail { get; } = new(0);

    /// <summary>The size of the records if they all have to stay in memory, and otherwise 0.</summary>
    public long UnspillableBytes => _store.CanSpill ? 0 : _store.Bytes;

    public bool IsAtEnd => _read > _store.Runs.Count;

    public PlanStep FlushIfFull()
    {
        if (Tail.Length < steps.Options.ReplyPieceBytes)
            return default;
        byte[] run = Tail.Written.ToArray();
        Tail.Clear();
        return _store.Add(run);
    }

    public PlanStep Read(ByteWriter to) => PlanStep.Run(ReadRun(_read++, to));

    public void Restart() => _read = 0;

    private IEnumerable<PlanStep> ReadRun(int index, ByteWriter to)
    {
        yield return steps.Yield();
        if (index == _store.Runs.Count)
        {
            to.Write(Tail.Written);
            yield break;
        }
        IPieceSource run = _store.Runs[index];
        for (run.Restart(); !run.IsAtEnd;)
            yield return run.Read(to);
    }
}
