using Torc.Commands.Streaming;
using Torc.Core.Maps;
using Torc.Core.Rows;
using Torc.Node.Clients.Plans;
using Torc.Node.Clients.Streaming;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Collections;

/// <summary>
/// A command that combines the collections of several keys into a reply, or into the new value of another key. The
/// plan reads each key with a request of its own. The engine makes those reads a snapshot
/// (<see cref="CommandSpec.ReadsSeveralKeys"/>), or a transaction if the command stores its result.
/// </summary>
/// <remarks>
/// If the command <see cref="ReadsSubsets"/>, the first phase only counts the members of large sets and sorted sets,
/// and a second phase reads those members that can affect the result (<see cref="SubsetCommands"/>). If the
/// command needs all of a long source, and has a <see cref="CommandSpec.LongCommand"/>, it gets a cursor instead, and
/// hands all its sources over to that command.
/// </remarks>
internal abstract class CollectionsPlan : PartsPlan
{
    private readonly List<int> _sources = [];
    private readonly SortedList<int, long> _largeSourceCounts = []; // by source
    private Dictionary<int, byte[]>? _handles; // by source
    private Phase _phase;
    private FetchedValue?[] _rows = [];
    private FetchedValue? _result;
    private int _target;
    private long _storedCount;

    private enum Phase
    {
        ReadingSources,
        ReadingLargeSources,
        Storing,
    }

    protected sealed override bool IsReading => _phase != Phase.Storing;

    /// <summary>Whether the command may need only a part of a source.</summary>
    protected virtual bool ReadsSubsets => false;

    public sealed override void Start(PlanContext context)
    {
        AddSources(context.Arguments, _sources);
        _rows = new FetchedValue?[_sources.Count];
        Begin(context, _sources.Count);
    }

    /// <summary>Adds the argument indexes of the source keys.</summary>
    protected abstract void AddSources(CommandBuffer arguments, List<int> sources);

    /// <summary>Writes the reply and finishes, or calls <see cref="Store"/>.</summary>
    /// <param name="context">The command's context.</param>
    /// <param name="rows">The row of each source, or null for a missing key.</param>
    protected abstract void Combine(PlanContext context, FetchedValue?[] rows);

    /// <summary>Requests all of a source, which may be returned as a cursor.</summary>
    protected virtual void AskForSource(PlanContext context, ReadOnlySpan<byte> key) =>
        CollectionSource.Ask(context, key, isByName: true);

    /// <summary>
    /// Requests the needed members of a large source. Returns false if the command needs all of them.
    /// </summary>
    protected virtual bool TryAskForSubset(PlanContext context, int keyAt) => false;

    /// <summary>
    /// Requests the members that are also in the smallest source of an intersection, or in the first source of a
    /// difference. Returns false if that source is large too.
    /// </summary>
    protected bool TryAskForCommonMembers(PlanContext context, int keyAt, Combination combination)
    {
        int[] candidates = [.. Enumerable.Range(0, combination == Combination.Difference ? 1 : _rows.Length)
            .Where(source => !IsLargeSource(source))];
        if (candidates.Length == 0)
            return false;
        int shortest = candidates.MinBy(source => _rows[source] is { } row ? row.Value.Length : 0);
        SubsetCommands.AskForMembers(context, context.Arguments[keyAt], _rows[shortest]);
        return true;
    }

    /// <summary>Whether a source was only counted at first, so that its row may be a subset.</summary>
    protected bool IsLargeSource(int source) => _largeSourceCounts.ContainsKey(source);

    /// <summary>The number of elements of a whole source, which must be a collection or missing.</summary>
    protected long CountOf(int source) => IsLargeSource(source) ? _largeSourceCounts[source]
        : _rows[source] is { } row ? new ElementReader(row.Kind, row.Value, 0).Remaining : 0;

    /// <summary>
    /// Stores a collection at the key in argument <paramref name="target"/>, or deletes the key if the collection is
    /// empty. The reply is the number of elements.
    /// </summary>
    protected void Store(PlanContext context, int target, RowKind kind, ReadOnlySpan<byte> packed, long count)
    {
        _storedCount = count;
        StoreRow(context, target, new FetchedValue(count == 0 ? RowKind.None : kind, packed));
    }

    /// <summary>
    /// Stores a row at the key in argument <paramref name="target"/>. The subclass must override
    /// <see cref="AnswerStored"/> to write the reply.
    /// </summary>
    protected void StoreRow(PlanContext context, int target, FetchedValue result)
    {
        _result = result;
        _target = target;
        _phase = Phase.Storing;
        Begin(context, 1);
    }

    /// <summary>Writes the reply when the result is stored.</summary>
    protected virtual void AnswerStored(PlanContext context) => context.Reply.Integer(_storedCount);

    /// <summary>
    /// Checks that all existing keys have one of the given types. Otherwise, it finishes with WRONGTYPE.
    /// </summary>
    protected static bool CheckTypes(PlanContext context, FetchedValue?[] rows, params ReadOnlySpan<RowKind> kinds)
    {
        foreach (FetchedValue? row in rows)
        {
            if (row is null || kinds.Contains(row.Kind))
                continue;
            context.Reply.Error(CommandErrors.WrongType);
            context.Finish();
            return false;
        }
        return true;
    }

    protected sealed override void Issue(PlanContext context, int part)
    {
        if (_phase == Phase.Storing)
        {
            _result!.Put(context, context.Arguments[_target], context.Call.Keyspace, onlyIfMissing: false);
            return;
        }
        int keyAt = _sources[SourceOf(part)];
        if (_phase == Phase.ReadingSources && ReadsSubsets && context.Session.View.Map!.Level >= ClusterLevel.PagedRows)
        {
            Request request = context.NewRequest(SubsetCommands.RowOrCount);
            request.Arguments.Add(context.Arguments[keyAt]);
            context.Issue(request);
        }
        else if (_phase == Phase.ReadingSources || !TryAskForSubset(context, keyAt))
        {
            if (context.MayHandOver)
                AskForSource(context, context.Arguments[keyAt]);
            else
                FetchedValue.Fetch(context, context.Arguments[keyAt], context.Call.ReadLevel);
        }
    }

    protected sealed override void OnPart(PlanContext context, int part, ReadOnlySpan<byte> reply)
    {
        if (_phase == Phase.ReadingSources && reply[0] == ':')
            _largeSourceCounts[part] = ReplyReader.IntegerOf(reply);
        else if (ReplyHandle.Is(reply))
            (_handles ??= [])[SourceOf(part)] = reply.ToArray();
        else if (_phase != Phase.Storing)
            _rows[SourceOf(part)] = FetchedValue.From(reply);
    }

    protected sealed override void OnAllDone(PlanContext context)
    {
        if (_phase == Phase.ReadingSources && _largeSourceCounts.Count > 0)
        {
            _phase = Phase.ReadingLargeSources;
            Begin(context, _largeSourceCounts.Count);
        }
        else if (_handles is not null)
        {
            HandOver(context, _handles);
        }
        else if (_phase != Phase.Storing)
        {
            Combine(context, _rows);
        }
        else
        {
            AnswerStored(context);
            context.Finish();
        }
    }

    private void HandOver(PlanContext context, Dictionary<int, byte[]> handles)
    {
        Handover.Begin(context.Reply);
        for (int source = 0; source < _rows.Length; source++)
        {
            if (handles.TryGetValue(source, out byte[]? handle))
                context.Reply.WriteBlob(handle);
            else
                CollectionSource.WritePart(context.Reply, _rows[source]);
        }
        context.Finish();
    }

    private int SourceOf(int part) => _phase == Phase.ReadingSources ? part : _largeSourceCounts.GetKeyAtIndex(part);
}
