// Adapts a memcached connection to an ordinary Session. The host owns the socket.
//
// Each request that accesses data or node statistics becomes a command of that session, and its reply is translated
// back to the memcached protocol. Authentication, permissions, limits, command ordering and statistics therefore work
// as for any other client. A session answers each command once and in order, so a queue matches replies to requests.
// Requests that need no command (errors, version, mn) wait in the same queue.

using System.Buffers;
using System.Text;
using Torc.Core.Maps;
using Torc.Node.Clients.Sessions;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Memcached;

namespace Torc.Commands.Memcached;

public sealed class MemcachedSession(Session session) : IDisposable
{
    /// <summary>The limit on requests in flight. Further input waits in the socket.</summary>
    private const int PendingMax = 2 * Session.CommandsOutstandingMax;

    private const int RetainedBufferBytesMax = 64 * 1024;

    private readonly MemcachedReader _reader = new();
    private readonly CommandDraft _draft = new();
    private readonly PendingReplies _pending = new();
    private readonly ByteWriter _output = new(4096);
    private readonly Queue<(byte[] Key, ulong Cas)> _claims = new(); // stale items that this client will refresh
    private bool _isHalfSent; // the current request needs two commands, and only the first has been sent
    private bool _hasGetFailed; // an error has ended the reply to a multi-key get
    private BinaryRequests? _binary;
    private ItemReply? _accessInfo;
    private Instant _now;

    /// <summary>Whether more input can be accepted now. See <see cref="Session.TakesCommands"/>.</summary>
    public bool TakesCommands => session.TakesCommands && _pending.Count < PendingMax;

    /// <summary>Whether enough of the queue is free for a host that has stopped reading to resume.</summary>
    public bool TakesManyCommands => session.TakesManyCommands && _pending.Count <= PendingMax / 2;

    private bool IsAuthenticated => session.Login.IsAuthenticated;

    private int ItemBytesMax => Math.Min(session.Node.Limits.BulkBytesMax, session.Node.SingleRecordCommandBytes - MemcachedRequest.KeyBytesMax);

    /// <summary>
    /// Parses and dispatches requests, and advances the input past them. See <see cref="Session.Receive"/>.
    /// </summary>
    public void Receive(ref ReadOnlySequence<byte> input, Instant now)
    {
        _now = now;
        // Memcached clients spread keys over servers, so they expect only per-key ordering.
        session.PipelineOrder = PipelineOrder.Key;
        session.Login.Refresh();
        long taken = 0;
        foreach (ReadOnlyMemory<byte> piece in input)
        {
            ReadOnlySpan<byte> rest = piece.Span;
            while (!rest.IsEmpty && TakesCommands)
                ReadRequest(ref rest);
            taken += piece.Length - rest.Length;
            if (!rest.IsEmpty)
                break;
        }
        input = input.Slice(taken);
    }

    /// <summary>
    /// Called after replies were delivered to the session. Translates them, and may dispatch further commands to claim
    /// stale items.
    /// </summary>
    public void OnDelivered(Instant now)
    {
        _now = now;
        Translate();
        while (_claims.TryDequeue(out (byte[] Key, ulong Cas) claim))
        {
            // If the claim is skipped, the next reader is also asked to refresh the item.
            if (TakesCommands && !_isHalfSent)
                Run(_draft.Begin(ItemCommands.Touch, claim.Key).With(ItemOption.Claim)
                    .With<ulong>(ItemOption.Cas, claim.Cas),
                    ReplyForm.LiteralAlways, isQuiet: true, default);
        }
    }

    /// <summary>
    /// Returns the bytes for the client, which replace <see cref="Session.Output"/>. The host sends and clears them.
    /// </summary>
    public ByteWriter TakeOutput()
    {
        Translate();
        return _output;
    }

    public void Dispose()
    {
        _reader.Dispose();
        _binary?.Dispose();
        _draft.Dispose();
        _pending.Dispose();
        _output.Dispose();
    }

    /// <summary>
    /// Reads and dispatches one request. Its last byte stays in the input until all its commands are sent, because the
    /// host calls again only if input remains.
    /// </summary>
    private void ReadRequest(ref ReadOnlySpan<byte> input)
    {
        ReadOnlySpan<byte> before = input;
        MemcachedRequest request = _reader.Request;
        if (_isHalfSent)
        {
            _isHalfSent = false;
            input = input[1..];
            RunOnItem(request);
            return;
        }
        if (!_reader.TryRead(ref input, IsAuthenticated ? ItemBytesMax : MemcachedRequest.LoginBytesMax))
            return;
        if (request is { Verb: MemcachedVerb.Get, WantsAccessInfo: true })
        {
            Run(_draft.Begin(ItemCommands.Peek, request.Key), ReplyForm.AccessInfo, isQuiet: true, default);
            _isHalfSent = true;
            input = before[^(input.Length + 1)..];
            return;
        }
        if (request.Binary is { } call)
            (_binary ??= new BinaryRequests(session, _draft, _pending)).Dispatch(request, call, _now);
        else
            Dispatch(request);
        request.Value.ClearAndTrim(RetainedBufferBytesMax);
    }

    private void Dispatch(MemcachedRequest request)
    {
        bool isSilent = request is { IsQuiet: true, IsMeta: false };
        switch (request.Verb)
        {
            case MemcachedVerb.Store when !IsAuthenticated && request is { IsMeta: false, Mode: MemcachedMode.Set, Cas: null }:
                LogIn(request);
                break;
            case MemcachedVerb.StoreTooLarge when request is { Mode: MemcachedMode.Set, Cas: null }:
                // As in memcached, delete the old value, so that it is not served after a failed overwrite.
                Run(_draft.Begin(ItemCommands.Delete, request.Key), ReplyForm.LiteralAlways, isSilent, Line(MemcachedErrors.TooLarge));
                break;
            case MemcachedVerb.StoreTooLarge or MemcachedVerb.Refused:
                _pending.Add(ReplyForm.Literal, isSilent, Line(request.Verb == MemcachedVerb.Refused ? request.Error : MemcachedErrors.TooLarge));
                break;
            case MemcachedVerb.EndOfKeys:
                _pending.Add(ReplyForm.EndOfKeys, isQuiet: false, request.Error.Length == 0 ? "END\r\n"u8 : Line(request.Error));
                break;
            case MemcachedVerb.Close:
                _pending.Add(ReplyForm.Literal, isQuiet: request.Error.Length == 0, Line(request.Error));
                session.CloseAfterOutput = true;
                break;
            case MemcachedVerb.NoOperation:
                QueueReply("MN\r\n"u8, isSilent);
                break;
            case MemcachedVerb.Version:
                QueueReply(Line($"VERSION {MemcachedStats.Version}"), isSilent);
                break;
            case MemcachedVerb.Verbosity:
                QueueReply("OK\r\n"u8, isSilent);
                break;
            case MemcachedVerb.FlushAll:
                Run(_draft.Begin("flushdb"u8), ReplyForm.LiteralUnlessError, isSilent, "OK\r\n"u8);
                break;
            case MemcachedVerb.MemoryLimit:
                _draft.Begin("config"u8).Add("set"u8).Add("maxmemory-scope"u8).Add("data"u8)
                    .Add("maxmemory"u8).Add(request.MemoryLimitBytes);
                Run(_draft, ReplyForm.LiteralUnlessError, isSilent, "OK\r\n"u8);
                break;
            case MemcachedVerb.Stats:
                DispatchStats(request.Key);
                break;
            default:
                RunOnItem(request);
                break;
        }
    }

    private void RunOnItem(MemcachedRequest request)
    {
        bool isAuthenticated = IsAuthenticated;
        ReplyForm form = ItemRequests.Write(request, _draft, isAuthenticated);
        if (!isAuthenticated)
            // Add an invalid option, so that the truncated command fails even if authentication has just been disabled.
            _draft.Add("CUT"u8);
        ReadOnlySpan<byte> literal = request.IsMeta ? request.ReplyFlags.Written : form is ReplyForm.Value or ReplyForm.ValueWithCas ? request.Key : default;
        _pending.Add(form, request.IsQuiet, literal, request.WantsValue, form == ReplyForm.MetaGet && !ItemRequests.Touches(request) ? request.Key : default);
        _draft.Send(session, _now);
    }

    /// <summary>memcached's text authentication: until it has succeeded, the value of a <c>set</c> is a user and a password.</summary>
    private void LogIn(MemcachedRequest request)
    {
        ReadOnlySpan<byte> value = request.Value.Written;
        int space = value.IndexOf((byte)' ');
        if (space < 0)
            _pending.Add(ReplyForm.Literal, isQuiet: false, Line(MemcachedErrors.PasswordFormat));
        else
            Run(_draft.Begin("auth"u8).Add(value[..space]).Add(value[(space + 1)..]), ReplyForm.Login, isQuiet: false, "STORED\r\n"u8);
    }

    private void DispatchStats(ReadOnlySpan<byte> group)
    {
        if (MemcachedStats.Draft(group, _draft) is not { } form)
        {
            QueueReply(MemcachedStats.IsEmptyGroup(group) ? "END\r\n"u8 : Line(MemcachedErrors.UnknownCommand), isQuiet: false);
            return;
        }
        _pending.Add(form, isQuiet: false, form == ReplyForm.Stats ? [] : "RESET\r\n"u8, key: group);
        _draft.Send(session, _now);
    }

    private void QueueReply(ReadOnlySpan<byte> reply, bool isQuiet) => _pending.Add(ReplyForm.Literal, isQuiet, IsAuthenticated ? reply : Line(MemcachedErrors.Unauthenticated));

    private void Run(CommandDraft command, ReplyForm form, bool isQuiet, ReadOnlySpan<byte> literal)
    {
        _pending.Add(form, isQuiet, literal);
        command.Send(session, _now);
    }

    private static byte[] Line(string text) => Encoding.ASCII.GetBytes(text + "\r\n");

    private void Translate()
    {
        ReadOnlySpan<byte> replies = session.Output.Written;
        while (_pending.TryPeek(out PendingReply pending, out ReadOnlySpan<byte> literal, out ReadOnlySpan<byte> key) && !(pending.HasCommand && replies.IsEmpty))
        {
            if (pending.Form == ReplyForm.Stats && !ReplyReader.IsError(replies))
                replies = TranslateStats(replies, pending.Binary, wantsSettings: !key.IsEmpty);
            else if (pending is { HasCommand: true, Binary: { } call, Form: not ReplyForm.LiteralAlways })
                replies = BinaryReplies.Translate(_output, replies, call, pending.Form, key);
            else if (pending.HasCommand)
                replies = ReplyReader.IsError(replies) ? TranslateError(replies, pending, literal) : Translate(replies, pending, literal, key);
            else if (!pending.IsQuiet && !(pending.Form == ReplyForm.EndOfKeys && _hasGetFailed))
                _output.Write(literal);
            _hasGetFailed &= pending.Form != ReplyForm.EndOfKeys;
            _pending.RemoveFirst();
        }
        Check.That(replies.IsEmpty);
        session.Output.ClearAndTrim(RetainedBufferBytesMax);
    }

    private ReadOnlySpan<byte> TranslateStats(ReadOnlySpan<byte> replies, BinaryCall? binary, bool wantsSettings)
    {
        var reader = new ReplyReader(replies);
        List<(string Name, string Value)> stats = MemcachedStats.From(reader.Bulk(), wantsSettings, ItemBytesMax, _now);
        if (binary is { } call)
            BinaryReplies.WriteStats(_output, call, stats);
        else
            MemcachedReplies.WriteStats(_output, stats);
        return reader.Rest;
    }

    /// <summary>Translates the first reply, which is an error, and returns the remaining replies.</summary>
    private ReadOnlySpan<byte> TranslateError(ReadOnlySpan<byte> replies, PendingReply pending, ReadOnlySpan<byte> literal)
    {
        ReadOnlySpan<byte> error = ReplyReader.ErrorText(replies);
        bool isGet = pending.Form is ReplyForm.Value or ReplyForm.ValueWithCas;
        // noreply suppresses errors, but the quiet flag of meta commands (MetaGet and later forms) does not.
        bool isSilent = isGet ? _hasGetFailed : pending is { IsQuiet: true, Form: < ReplyForm.MetaGet };
        if (!isSilent && pending.Form == ReplyForm.LiteralAlways)
            _output.Write(literal);
        else if (!isSilent)
            MemcachedReplies.WriteError(_output, error, pending.Form == ReplyForm.Login);
        _hasGetFailed |= isGet;
        _accessInfo = null;
        return replies[(error.Length + "-\r\n".Length)..];
    }

    /// <summary>Translates the first reply, which is not an error, and returns the remaining replies.</summary>
    private ReadOnlySpan<byte> Translate(ReadOnlySpan<byte> replies, PendingReply pending, ReadOnlySpan<byte> literal, ReadOnlySpan<byte> key)
    {
        var reader = new ReplyReader(replies);
        if (replies[0] == '+')
        {
            _output.Write(pending.IsQuiet ? default : literal);
            return replies[(replies.IndexOf((byte)'\n') + 1)..];
        }
        ItemOutcome outcome = ItemReply.Read(ref reader, out ItemReply item, out ReadOnlySpan<byte> value);
        if (pending.Form == ReplyForm.LiteralAlways)
            _output.Write(pending.IsQuiet ? default : literal);
        else if (pending.Form != ReplyForm.AccessInfo && !(_hasGetFailed && pending.Form is ReplyForm.Value or ReplyForm.ValueWithCas))
            MemcachedReplies.Write(_output, pending, literal, outcome, WithReportedState(item, key), value);
        _accessInfo = pending.Form == ReplyForm.AccessInfo ? item : null;
        return reader.Rest;
    }

    /// <summary>
    /// Returns the item's state as <c>mg</c> reports it. A plain <c>mg</c> is a read, so it cannot claim the right to
    /// refresh a stale item. The client gets the W (won) flag anyway, and a separate command records the claim
    /// afterward. Running every <c>mg</c> as an update would double its cost for the sake of this rare case.
    /// </summary>
    private ItemReply WithReportedState(ItemReply item, ReadOnlySpan<byte> keyOfRead)
    {
        if (!keyOfRead.IsEmpty && (item.State & (ItemState.Stale | ItemState.Claimed)) == ItemState.Stale)
        {
            _claims.Enqueue((keyOfRead.ToArray(), item.Cas));
            item = item with { State = item.State | ItemState.Won };
        }
        return _accessInfo is { } accessInfo ? item with { State = (item.State & ~ItemState.Used) | (accessInfo.State & ItemState.Used), IdleSeconds = accessInfo.IdleSeconds } : item;
    }
}
