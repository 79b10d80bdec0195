using Torc.Core.Rows;
using Torc.Core.Rows.Large;
using Torc.Node.Clients.Plans;
using Torc.Node.Clients.Streaming;
using Torc.Node.Replication.Contracts;

namespace Torc.Commands.Sorting;

/// <summary>Looks up the BY or GET patterns for each element of a source, one batch in each piece.</summary>
/// <param name="steps">The command.</param>
/// <param name="elements">The source. Each piece must have only whole elements.</param>
/// <param name="kind">Their packing.</param>
/// <param name="patterns">The patterns, of which there is at least one.</param>
/// <param name="check">Records the keys that are read, or is null.</param>
/// <param name="write">Writes the result for an element and a pattern's value, which is null if it is missing.</param>
internal sealed class PatternPieces(
    PlanSteps steps, IPieceSource elements, RowKind kind, IReadOnlyList<SortKeyPattern> patterns, VersionCheck? check,
    Action<ByteWriter, byte[], byte[]?> write) : IPieceSource
{
    private readonly ByteWriter _piece = new(0);
    private int _offset, _pattern; // of the next lookup
    private int _batchSize = 1;
    private int _inFlight;
    private bool _isStopped;

    public bool IsAtEnd => _isStopped || (elements.IsAtEnd && _offset == _piece.Length);

    public PlanStep Read(ByteWriter to) => PlanStep.Run(ReadBatch(to));

    /// <summary>Ends the sequence after the current piece.</summary>
    public void Stop() => _isStopped = true;

    public void Restart()
    {
        elements.Restart();
        _piece.Clear();
        _offset = 0;
        _pattern = 0;
        _isStopped = false;
    }

    private IEnumerable<PlanStep> ReadBatch(ByteWriter to)
    {
        yield return steps.Yield();
        if (_offset == _piece.Length)
        {
            _piece.Clear();
            _offset = 0;
            yield return elements.Read(_piece);
        }
        List<Lookup> batch = TakeBatch();
        if (batch.Count == 0)
            yield break;
        List<Lookup> reads = batch.FindAll(static lookup => lookup.Key is not null);
        if (check is not null)
            yield return PlanStep.Run(check.Record(reads.Select(static lookup => lookup.Key!)));
        reads.ForEach(Request);
        yield return PlanStep.Until(() => _inFlight == 0);
        foreach (Lookup lookup in batch)
            write(to, lookup.Element, lookup.Value);
        // The size of a value is not known before it arrives, so batches grow only while the values are small.
        long largest = batch.Max(static lookup => (lookup.Key?.Length ?? 0) + (lookup.Value?.Length ?? 0));
        _batchSize = (int)Math.Clamp(
            steps.Options.ReplyPieceBytes / (largest + 1), 1, Math.Min(2 * _batchSize, PartsPlan.PartsOutstandingMax));
    }

    private List<Lookup> TakeBatch()
    {
        List<Lookup> batch = [];
        ReadOnlySpan<byte> rest = _piece.Written[_offset..];
        while (batch.Count < _batchSize && PackedElements.TryTake(kind, ref rest, out ElementReader element))
        {
            byte[] name = element.Name.ToArray();
            while (batch.Count < _batchSize && _pattern < patterns.Count)
                batch.Add(new Lookup(name, patterns[_pattern++]));
            if (_pattern < patterns.Count)
                break;
            _pattern = 0;
            _offset = _piece.Length - rest.Length;
        }
        return batch;
    }

    private void Request(Lookup lookup)
    {
        _inFlight++;
        steps.Expect(lookup.Pattern.IssueRead(steps.Context, lookup.Element), reply =>
        {
            _inFlight--;
            if (!SortKeyPattern.IsMissing(reply) && steps.Succeeds(reply))
                lookup.Value = ReplyReader.BulkOf(reply).ToArray();
        });
    }

    private sealed class Lookup(byte[] element, SortKeyPattern pattern)
    {
        public byte[] Element { get; } = element;

        public SortKeyPattern Pattern { get; } = pattern;

        public byte[]? Key { get; } = pattern.NamesKey ? pattern.KeyOf(element) : null;

        public byte[]? Value { get; set; } = pattern.IsElementItself ? element : null;
    }
}
