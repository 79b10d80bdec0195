using System.Text;
using Torc.Core.Replication;

namespace Torc.Node.Commands.Units;

/// <summary>Sends what a unit has changed to the coordinators of its keys, partition by partition, and tells what came of it.</summary>
/// <remarks>
/// A hold is gone when its coordinator died before the change was sent. If no key was changed, the unit can run again. Otherwise it cannot, so such a change is sent once more:
/// the next coordinator makes it without a hold, if its keys are as they were read.
/// A stub is written before all else: it is refused when its parts are gone, and RENAME must not have deleted its source then.
/// </remarks>
internal sealed class UnitChanges(PlanContext context, Instant now)
{
    /// <summary>What one message to the copies may have, or half a record where that is less. Larger changes of one partition go key by key.</summary>
    private const int SetBytesMax = 4 << 20;

    private readonly int _firstPart = context.Issued;
    private readonly List<UnitRow[]> _sent = [], _unheld = [];
    private UnitRow[] _behindStubs = [];
    private int _answered, _keys, _keysMade;
    private bool _wasRepeated;
    private byte[]? _error;

    public bool IsOver => _answered == _sent.Count;

    public bool IsMade => _keysMade == _keys;

    /// <summary>No key was held any more, and none was changed.</summary>
    public bool MayRunAgain => _keysMade == 0 && _error is null;

    /// <summary>What the client is told when not all is made.</summary>
    public byte[] Error => _keysMade == 0 && _error is not null && _unheld.Count == 0 ? _error : Encoding.ASCII.GetBytes(
        $"TIMEOUT the outcome is not known: {_keysMade} of {_keys} keys were changed, the others perhaps not{(_error is null ? "" : $": {((ReadOnlySpan<byte>)_error).Text()}")}");

    public void Begin(IEnumerable<UnitRow> changed)
    {
        UnitRow[] rows = [.. changed];
        _keys = rows.Length;
        foreach (UnitRow stub in rows.Where(static row => row.Parts is not null))
            Send([stub]);
        if (IsOver)
            SendByPartition(rows);
        else
            _behindStubs = [.. rows.Except(_sent.Select(static stub => stub[0]))];
    }

    public void OnReply(int part, ReadOnlySpan<byte> reply)
    {
        if (part < _firstPart)
            return; // of a key that was let go
        _answered++;
        if (ReplyReader.IsNull(reply))
            _unheld.Add(_sent[part - _firstPart]);
        else if (!ReplyReader.IsError(reply))
            _keysMade += _sent[part - _firstPart].Length;
        else if (_error is null || reply.StartsWith("-TIMEOUT"u8)) // a write whose outcome is not known was not refused, whatever the others say
            _error = ReplyReader.ErrorText(reply).ToArray();
        if (IsOver && _behindStubs.Length > 0)
            FollowStubs();
        if (!IsOver || _keysMade == 0 || _wasRepeated)
            return;
        _wasRepeated = true;
        _unheld.ForEach(Send);
    }

    private void FollowStubs()
    {
        if (_keysMade > 0)
            SendByPartition(_behindStubs);
        else
            Array.ForEach(_behindStubs, row => context.Issue(HoldCommands.NewRequest(context, HoldCommands.Release, row.Keyspace, row.Key, row.Hold)));
        _behindStubs = [];
    }

    private void SendByPartition(UnitRow[] changed)
    {
        foreach (UnitRow[] rows in changed.GroupBy(static row => row.Partition).Select(static rows => rows.ToArray()))
        {
            if (rows.Sum(static row => (long)row.Bytes + row.Key.Length) <= Math.Min(SetBytesMax, context.Session.Node.Shards[0].RecordBytesMax / 2))
                Send(rows);
            else
                Array.ForEach(rows, row => Send([row]));
        }
    }

    private void Send(UnitRow[] rows)
    {
        _sent.Add(rows);
        Request request = rows.Length == 1 ? RequestOf(rows[0]) : RequestOf(rows);
        request.MayBeMade = _wasRepeated;
        context.Issue(request);
    }

    private Request RequestOf(UnitRow row)
    {
        Request request = HoldCommands.NewRequest(context, HoldCommands.Keep, row.Keyspace, row.Key, row.Hold);
        row.AddTo(request.Arguments, now);
        return request;
    }

    /// <summary>Keys of one partition: all are changed, or none.</summary>
    private Request RequestOf(UnitRow[] rows)
    {
        Request request = context.NewRequest(KeepSetCommand.Name);
        request.Keyspace = rows[0].Keyspace;
        request.WriteLevel = Levels.AtLeastQuorumOfAll(request.WriteLevel);
        foreach (UnitRow row in rows)
            row.AddToSet(request.Arguments, now);
        return request;
    }
}
