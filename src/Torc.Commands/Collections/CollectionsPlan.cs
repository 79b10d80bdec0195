using Torc.Core.Cells;
using Torc.Node.Clients.Plans;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Collections;

/// <summary>
/// A command that combines the collections of several keys into a reply, or into the new value of another key. For a
/// reply, each key is read separately at the connection's consistency level, so the result is not a snapshot. A command
/// that stores its result runs as a transaction (<see cref="CommandSpec.IsTransaction"/>).
/// </summary>
internal abstract class CollectionsPlan : PartsPlan
{
    private readonly List<int> _sources = [];
    private MovedRow?[] _rows = [];
    private MovedRow? _result;
    private int _target;
    private long _answer;

    protected sealed override bool IsReading => _result is null;

    public sealed override void Start(PlanContext context)
    {
        AddSources(context.Arguments, _sources);
        _rows = new MovedRow?[_sources.Count];
        Begin(context, _sources.Count);
    }

    /// <summary>The arguments that name what is read.</summary>
    protected abstract void AddSources(CommandBuffer arguments, List<int> sources);

    /// <summary>Writes the reply and finishes, or calls <see cref="Store"/>.</summary>
    /// <param name="context">Of the command.</param>
    /// <param name="rows">In the order of the sources; null where there is no key.</param>
    protected abstract void Combine(PlanContext context, MovedRow?[] rows);

    /// <summary>The key named by an argument holds this collection from now on, or nothing when it is empty. The answer is its number of elements.</summary>
    protected void Store(PlanContext context, int target, RowKind kind, ReadOnlySpan<byte> packed, long count)
    {
        _answer = count;
        StoreRow(context, target, new MovedRow(count == 0 ? RowKind.None : kind, packed));
    }

    /// <summary>The key named by an argument holds this from now on. <see cref="AnswerStored"/> has to say what the answer is.</summary>
    protected void StoreRow(PlanContext context, int target, MovedRow result)
    {
        _result = result;
        _target = target;
        Begin(context, 1);
    }

    /// <summary>Writes the reply when the result is stored.</summary>
    protected virtual void AnswerStored(PlanContext context) => context.Reply.Integer(_answer);

    /// <summary>Answers WRONGTYPE when a key holds something else.</summary>
    protected static bool AreOf(PlanContext context, MovedRow?[] rows, params ReadOnlySpan<RowKind> kinds)
    {
        foreach (MovedRow? row in rows)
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
        if (_result is null)
            MovedRow.Ask(context, context.Arguments[_sources[part]], context.Call.ReadLevel);
        else
            _result.Put(context, context.Arguments[_target], context.Call.Keyspace, onlyIfMissing: false);
    }

    protected sealed override void OnPart(PlanContext context, int part, ReadOnlySpan<byte> reply)
    {
        if (_result is null)
            _rows[part] = MovedRow.From(reply);
    }

    protected sealed override void OnAllDone(PlanContext context)
    {
        if (_result is null)
        {
            Combine(context, _rows);
            return;
        }
        AnswerStored(context);
        context.Finish();
    }
}
