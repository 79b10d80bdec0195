using Torc.Commands.Collections;
using Torc.Commands.Streaming;
using Torc.Core.Rows;
using Torc.Node.Clients.Plans;
using Torc.Node.Clients.Streaming;
using Torc.Node.Clients.Transactions;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Sorting;

/// <summary>
/// SORT of a collection of any size. Each element becomes a sorted set member whose score is its weight, so that
/// <see cref="SortedPieces"/> can order them. An instance is one attempt.
/// </summary>
/// <remarks>
/// If patterns name keys, the command exceeds the limits of a transaction (<see cref="SortSourceCommand"/>), and does
/// what <see cref="SnapshotReadPlan"/> does in that case: it checks its reads, and after too many failed checks it
/// reads without one. The reply cannot begin before the check, so the values of GET wait in a <see cref="Spool"/>.
/// </remarks>
internal sealed class LongSort(PlanSteps steps, SortOptions options, VersionCheck? check)
{
    public const string NotNumberError = "ERR One or more scores can't be converted into double";

    private CollectionSource _source = null!;
    private bool _hasInvalidWeight;

    private bool HasTextWeights => options is { By: not null, IsAlphabetic: true };

    /// <summary>
    /// With STORE, the keys that patterns name must not change before the commit, which takes a transaction on all.
    /// </summary>
    public static bool Applies(PlanContext context, SortOptions options) =>
        context.MayHandOver && (options.StoreAt == 0 || !options.ReadsKeys);

    /// <summary>The only part is the source. If patterns name keys, each attempt reads it instead.</summary>
    public static IEnumerable<PlanStep> Run(PlanSteps steps, IReadOnlyList<byte[]> parts)
    {
        PlanContext context = steps.Context;
        SortOptions.TryParse(context.Arguments, mayStore: true, out SortOptions options);
        bool isAtomic = options.ReadsKeys && context.Call.Spec.IsAtomicRead(context.Call, context.Session.View.Map!);
        for (int attempt = 0; ; attempt++)
        {
            VersionCheck? check = isAtomic && attempt < SnapshotReadPlan.CheckedReadsMax ? new(steps) : null;
            var sort = new LongSort(steps, options, check);
            if (options.ReadsKeys)
                yield return PlanStep.Run(sort.OpenSource());
            else
                sort._source = new CollectionSource(steps, parts[0]);
            yield return PlanStep.Run(options.StoreAt == 0 ? sort.Send() : sort.Store());
            if (check is not { HasChanged: true })
                yield break;
        }
    }

    private IEnumerable<PlanStep> OpenSource()
    {
        byte[] key = steps.Context.Arguments[1].ToArray();
        if (check is not null)
            yield return PlanStep.Run(check.Record([key]));
        int part = steps.Context.IssuedCount;
        CollectionSource.Ask(steps.Context, key, isByName: false);
        yield return steps.Await(part, OnSource);
    }

    /// <summary>The key may have become short or have changed its type since the command began.</summary>
    private void OnSource(ReadOnlySpan<byte> reply)
    {
        if (ReplyHandle.Is(reply))
        {
            _source = new CollectionSource(steps, reply.ToArray());
        }
        else if (steps.Succeeds(reply))
        {
            using var part = new ByteWriter();
            CollectionSource.WritePart(part, FetchedValue.From(reply));
            _source = new CollectionSource(steps, new ByteReader(part.Written).ReadBlob().ToArray());
            if (_source.Kind is not (RowKind.None or RowKind.List or RowKind.Set or RowKind.SortedSet))
                steps.Fail(CommandErrors.WrongType);
        }
    }

    private IEnumerable<PlanStep> Store()
    {
        IPieceSource result = Select(NewSort());
        if (options.Get.Count > 0)
            result = Get(result, static (to, _, value) => ElementWriter.WriteBytes(to, value));
        return ComputedReply.Store(steps, options.StoreAt, [(1, _source.Version)], RowKind.List, result);
    }

    /// <summary>Replies, unless the check fails.</summary>
    private IEnumerable<PlanStep> Send()
    {
        SortedPieces sorted = NewSort();
        yield return sorted.Sort();
        var format = new ElementFormat(RowKind.List, ElementShape.Names, steps.Context.Call.Protocol);
        IPieceSource reply = options.Get.Count == 0
            ? new MappedPieces(Select(sorted), format.Kind, format.Write)
            : Get(Select(sorted), WriteValue);
        if (check is not null && !_hasInvalidWeight && options.GetsKeys)
        {
            var spool = new Spool(steps);
            yield return PlanStep.Run(Copy(reply, spool));
            reply = spool;
        }
        if (check is not null)
            yield return PlanStep.Run(check.Verify());
        if (check is { HasChanged: true })
            yield break;
        if (_hasInvalidWeight)
            yield return steps.Fail(NotNumberError);
        long count = (long)options.Limit(_source.Count).Count * Math.Max(1, options.Get.Count);
        yield return PlanStep.Run(ComputedReply.SendEncoded(steps, reply, count, format));
    }

    private IEnumerable<PlanStep> Copy(IPieceSource reply, Spool spool)
    {
        while (!reply.IsAtEnd)
        {
            yield return reply.Read(spool.Tail);
            yield return spool.FlushIfFull();
            if (spool.UnspillableBytes > ReplyLimit.BytesMax)
                yield return steps.Fail(ReplyLimit.Error);
        }
    }

    private SortedPieces NewSort()
    {
        (int first, int count) = options.Limit(_source.Count);
        ElementOrder order = ElementOrder.ByScore with { IsDescending = options.IsDescending };
        IPieceSource weighted = options.By is { } pattern ? WeighBy(pattern) : WeighByElements();
        return new SortedPieces(steps, weighted, RowKind.SortedSet, order) { NeededCount = first + count };
    }

    private MappedPieces WeighByElements()
    {
        long position = 0;
        return new MappedPieces(_source.Elements, _source.Kind, (ByteWriter to, scoped in ElementReader element) =>
        {
            double weight = options.KeepsOrder && _source.Kind != RowKind.Set ? position++ : 0;
            if (!options.KeepsOrder && !options.IsAlphabetic && !SortKey.TryNumber(element.Name, out weight))
                steps.Fail(NotNumberError);
            ElementWriter.WriteScoredMember(to, weight, element.Name);
        });
    }

    private PatternPieces WeighBy(SortKeyPattern pattern)
    {
        uint position = 0;
        PatternPieces weighted = null!;
        weighted = new(steps, _source.Elements, _source.Kind, [pattern], check, (to, element, weight) =>
        {
            if (HasTextWeights)
            {
                // The elements of a list keep their order if their weights are equal, also with DESC.
                uint rank = _source.Kind != RowKind.List ? 0 : options.IsDescending ? ~position++ : position++;
                TextWeight.Write(to, weight, rank, element);
            }
            else if (SortKey.TryNumber(weight, out double number))
            {
                ElementWriter.WriteScoredMember(to, number, element);
            }
            else
            {
                _hasInvalidWeight = true; // reported after the check, because the error also tells what was read
                weighted.Stop();
            }
        });
        return weighted;
    }

    /// <summary>Applies LIMIT, and packs the elements as those of a list.</summary>
    private MappedPieces Select(SortedPieces sorted)
    {
        (int toSkip, int toTake) = options.Limit(_source.Count);
        return new MappedPieces(sorted, RowKind.SortedSet, (ByteWriter to, scoped in ElementReader member) =>
        {
            if (toSkip > 0)
                toSkip--;
            else if (toTake-- > 0)
                ElementWriter.WriteBytes(to, HasTextWeights ? TextWeight.ElementOf(member.Name) : member.Name);
        });
    }

    private PatternPieces Get(IPieceSource selected, Action<ByteWriter, byte[], byte[]?> write) =>
        new(steps, selected, RowKind.List, options.Get, check, write);

    private void WriteValue(ByteWriter to, byte[] element, byte[]? value)
    {
        if (value is null)
            to.Null(steps.Context.Call.Protocol);
        else
            to.Bulk(value);
    }
}
