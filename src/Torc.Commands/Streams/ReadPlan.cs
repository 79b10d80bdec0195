using System.Globalization;
using System.Text;
using Torc.Node.Clients.Plans;
using Torc.Node.Clients.Streaming;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Streams;

/// <summary>
/// XREAD and XREADGROUP on several keys, with one request per key. XREADGROUP first checks that every stream has the
/// group and a valid ID, because a later error would hide entries that other streams have already delivered. If a
/// stream still fails, the reply contains the entries of the others.
/// </summary>
internal sealed class ReadPlan : PartsPlan
{
    /// <summary>The length of the array or map header with which the reply for a single stream begins.</summary>
    public const int OuterHeaderBytes = 4;

    private ReadOptions _options;
    private PartReplies _replies = null!;
    private byte[]? _error;
    private int _errorAt; // the index of the key that caused _error
    private bool _isCheckingGroups;

    private bool IsGroupRead => _options.GroupAt > 0;

    /// <summary>
    /// XREAD can overlap with the connection's other commands if it has few enough keys to issue all its requests at
    /// once.
    /// </summary>
    public override bool IsExclusive(CommandBuffer arguments)
    {
        ReadOptions.TryParse(arguments, out ReadOptions options);
        return options.GroupAt > 0 || options.KeyCount > PartsOutstandingMax;
    }

    public override void Start(PlanContext context)
    {
        ReadOptions.TryParse(context.Arguments, out _options);
        _isCheckingGroups = IsGroupRead && _options.KeyCount > 1;
        _replies = new PartReplies(_options.KeyCount);
        Begin(context, _options.KeyCount);
    }

    protected override void Issue(PlanContext context, int part)
    {
        CommandBuffer arguments = context.Arguments;
        ReadOnlySpan<byte> key = arguments[_options.KeysAt + part];
        Request request = context.NewRequest(_isCheckingGroups ? ReadCommands.HasGroup : context.Call.Spec.Name);
        if (_isCheckingGroups)
        {
            request.Arguments.Add(key);
            request.Arguments.Add(arguments[_options.GroupAt]);
            if (context.Session.View.Map!.Feeds.OwnerOfStream(key) is not null)
            {
                request.Arguments.Add(arguments[_options.GroupAt + 1]);
                request.Arguments.Add(arguments[_options.KeysAt + _options.KeyCount + part]);
                NumberArgument.Add(request.Arguments, _options.ClaimIdleMs is null ? 0UL : 1UL);
            }
            context.Issue(request);
            return;
        }
        if (IsGroupRead)
        {
            request.Arguments.Add("GROUP"u8);
            request.Arguments.Add(arguments[_options.GroupAt]);
            request.Arguments.Add(arguments[_options.GroupAt + 1]);
        }
        if (_options.IsNoAck)
            request.Arguments.Add("NOACK"u8);
        if (_options.ClaimIdleMs is { } idleMs)
        {
            request.Arguments.Add("CLAIM"u8);
            request.Arguments.Add(Encoding.ASCII.GetBytes(idleMs.ToString(CultureInfo.InvariantCulture)));
        }
        request.Arguments.Add("COUNT"u8);
        request.Arguments.Add(Encoding.ASCII.GetBytes(_options.Count.ToString(CultureInfo.InvariantCulture)));
        request.Arguments.Add("STREAMS"u8);
        request.Arguments.Add(key);
        request.Arguments.Add(arguments[_options.KeysAt + _options.KeyCount + part]);
        request.Streaming = context.MayHandOver ? ReplyStreaming.Accepted : ReplyStreaming.Never;
        context.Issue(request, request.Arguments.Count - 2);
    }

    protected override bool IsExpectedError(ReadOnlySpan<byte> reply) => IsGroupRead;

    protected override void OnPart(PlanContext context, int part, ReadOnlySpan<byte> reply)
    {
        bool isError = ReplyReader.IsError(reply);
        if (isError && (_error is null || part < _errorAt))
            (_error, _errorAt) = (reply.ToArray(), part);
        else if (!isError && !_isCheckingGroups)
            _replies.Set(part, reply);
        int bytesMax = context.Session.Node.CommandReplyBytesMax;
        // XREADGROUP has already recorded these entries as delivered, so it must return them.
        if (_replies.Bytes <= bytesMax || IsGroupRead)
            return;
        _replies.Release();
        context.Reply.LimitError(
            $"ERR the reply is over the limit of {bytesMax} bytes: ask for fewer entries at a time");
        context.Finish();
    }

    protected override void OnAllDone(PlanContext context)
    {
        if (_isCheckingGroups)
            CheckIds(context.Arguments);
        if (_isCheckingGroups && _error is null)
        {
            _isCheckingGroups = false;
            Begin(context, _options.KeyCount);
            return;
        }
        int count = 0;
        for (int part = 0; part < _replies.Count; part++)
            count += HasEntries(part) ? 1 : 0;
        if (count == 0 && _error is not null)
            context.Reply.Write(_error);
        else if (count == 0)
            context.Reply.NullArray(context.Call.Protocol);
        else if (Enumerable.Range(0, _replies.Count).Any(part => ReplyHandle.Is(_replies[part])))
            HandOver(context, count);
        else
            WriteStreams(context, count);
        _replies.Release();
        context.Finish();
    }

    private static void WriteHeader(ByteWriter to, int count, RespProtocol protocol)
    {
        if (protocol == RespProtocol.Resp3)
            to.MapHeader(count, protocol);
        else
            to.ArrayHeader(count);
    }

    private void WriteStreams(PlanContext context, int count)
    {
        WriteHeader(context.Reply, count, context.Call.Protocol);
        for (int part = 0; part < _replies.Count; part++)
        {
            if (HasEntries(part))
                context.Reply.Write(_replies[part][OuterHeaderBytes..]);
        }
    }

    /// <summary>Lists the parts of a reply in which the entries of some streams have yet to be fetched.</summary>
    private void HandOver(PlanContext context, int count)
    {
        using var header = new ByteWriter();
        WriteHeader(header, count, context.Call.Protocol);
        Handover.Begin(context.Reply);
        context.Reply.WriteBlob(header.Written);
        for (int part = 0; part < _replies.Count; part++)
        {
            if (HasEntries(part))
                context.Reply.WriteBlob(_replies[part][(ReplyHandle.Is(_replies[part]) ? 0 : OuterHeaderBytes)..]);
        }
    }

    /// <summary>Validates the IDs. As in Redis, the first stream with a problem determines the error.</summary>
    private void CheckIds(CommandBuffer arguments)
    {
        using var error = new ByteWriter();
        for (int part = 0; part < (_error is null ? _options.KeyCount : _errorAt); part++)
        {
            if (!GroupReading.TryParseAfter(arguments[_options.KeysAt + _options.KeyCount + part], error, out _))
                (_error, _errorAt) = (error.Written.ToArray(), part);
        }
    }

    private bool HasEntries(int part) => _replies[part].Length > 0 && !ReplyReader.IsNull(_replies[part]);
}
