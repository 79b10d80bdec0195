using Torc.Node.Clients.Plans;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Node.Clients.Transactions;

/// <summary>The result of an external command.</summary>
/// <param name="Bytes">The reply.</param>
/// <param name="Requests">The number of requests that the command took.</param>
/// <param name="LimitError">The text of the error if it is one of the <see cref="LimitErrors"/>, or empty.</param>
internal readonly record struct ExternalReply(byte[] Bytes, int Requests, byte[] LimitError);

/// <summary>
/// Runs the commands that a transaction's rows cannot answer, such as KEYS, FLUSHDB and PUBSUB, one at a time. A
/// transaction may run several times, so the replies are recorded, and replayed for as long as a run sends the same
/// commands. Otherwise a flush would be repeated, and a script that uses the keys it has listed might find new keys in
/// every run. A change such as a flush cannot be undone, so it waits until the transaction has validated its reads.
/// </summary>
internal sealed class ExternalCommands(PlanContext context)
{
    private readonly List<(byte[] Command, ExternalReply Reply)> _recorded = [];
    private byte[]? _awaited; // the encoded command that is running
    private DatabaseWideCommand? _plan; // null for a command that the pub/sub broker answers
    private int _position, _firstPart; // the next index in _recorded; the running command's first part number
    private bool _isReplay = true; // false until the reply to a new command has been returned once

    public bool IsWaiting => _awaited is not null;

    /// <summary>
    /// The first part number after the last finished command, where parts are the requests that commands issue,
    /// numbered in sequence. Replies with lower numbers are late, for example those to a SCAN that has already failed.
    /// </summary>
    public int EndPart { get; private set; }

    /// <summary>Restarts the replay for a new run of the transaction.</summary>
    public void Rewind() => _position = 0;

    public void Clear()
    {
        _recorded.Clear();
        _position = 0;
    }

    /// <summary>
    /// Starts or replays a command, and returns true if its reply is available. Otherwise, repeat the call once
    /// <see cref="IsWaiting"/> is false again or, if the command has not started, once the transaction has validated
    /// its reads.
    /// </summary>
    public bool TryRun(Request request, Transaction? transaction, out ExternalReply reply)
    {
        byte[] command = Encode(request);
        bool isChange = MultiQueue.IsDatabaseWideChange(request);
        if (_position == _recorded.Count || !_recorded[_position].Command.AsSpan().SequenceEqual(command))
        {
            if (isChange && transaction?.TryValidateReads() == false)
            {
                reply = default;
                return false;
            }
            _isReplay = false;
            _recorded.RemoveRange(_position, _recorded.Count - _position);
            _awaited = command;
            Start(request, transaction);
        }
        reply = IsWaiting ? default : _recorded[_position++].Reply;
        if (IsWaiting)
            return false;
        if (isChange && !ReplyReader.IsError(reply.Bytes))
            transaction?.OnExternalChange(_isReplay);
        _isReplay = true;
        return true;
    }

    public void OnReply(int part, ReadOnlySpan<byte> reply)
    {
        if (part < _firstPart)
            return;
        if (_plan is null)
        {
            Record(reply);
            return;
        }
        _plan.OnReply(part, reply);
        if (_plan.IsDone)
            Record(_plan.Reply);
    }

    public void Close() => _plan?.Close();

    private void Start(Request request, Transaction? transaction)
    {
        _firstPart = context.IssuedCount;
        if (request.Kind == CommandKind.Broker)
        {
            Request copy = context.Session.RentRequest();
            copy.Arguments.CopyFrom(request.Arguments);
            copy.Spec = request.Spec;
            copy.Kind = request.Kind;
            copy.Protocol = request.Protocol;
            context.SendToBroker(copy);
            return;
        }
        _plan = new DatabaseWideCommand(context, request, transaction);
        if (_plan.IsDone)
            Record(_plan.Reply);
    }

    private void Record(ReadOnlySpan<byte> reply)
    {
        EndPart = context.IssuedCount;
        byte[] limitError = _plan is null ? [] : _plan.LimitError.ToArray();
        _recorded.Add((_awaited!, new ExternalReply(reply.ToArray(), EndPart - _firstPart, limitError)));
        _awaited = null;
        _plan?.Dispose();
        _plan = null;
    }

    private static byte[] Encode(Request request)
    {
        using var bytes = new ByteWriter();
        bytes.WriteByte(request.Keyspace);
        bytes.WriteByte((byte)request.Protocol);
        for (int i = 0; i < request.Arguments.Count; i++)
            bytes.Bulk(request.Arguments[i]);
        return bytes.Written.ToArray();
    }
}
