using System.Text;
using Torc.Node.Clients.Sessions;
using Torc.Protocols.Memcached;

namespace Torc.Commands.Memcached;

/// <summary>
/// Runs the requests of a <see cref="MemcachedSession"/> that uses the binary protocol. Each request becomes either a
/// command, whose reply <see cref="BinaryReplies"/> translates, or a finished response that is queued behind earlier
/// replies.
/// </summary>
internal sealed class BinaryRequests(Session session, CommandDraft draft, PendingReplies pending) : IDisposable
{
    private readonly ByteWriter _response = new();

    private static ReadOnlySpan<byte> Mechanism => "PLAIN"u8;

    public void Dispatch(MemcachedRequest request, BinaryCall call, Instant now)
    {
        _response.Clear();
        ReplyForm form = Prepare(request, call);
        bool needsKey = call.ReturnsKey || form == ReplyForm.Stats;
        pending.Add(form, isQuiet: false, _response.Written, key: needsKey ? request.Key : default, binary: call);
        if (form != ReplyForm.Literal)
            draft.Send(session, now);
    }

    public void Dispose() => _response.Dispose();

    /// <summary>Drafts the command or writes the response, and returns the form of the reply.</summary>
    private ReplyForm Prepare(MemcachedRequest request, BinaryCall call)
    {
        switch (request.Verb)
        {
            case MemcachedVerb.Close:
                session.CloseAfterOutput = true;
                if (request.Error.Length > 0)
                    return Fail(call, BinaryStatus.InvalidArguments, request.Error);
                return call.IsQuiet ? ReplyForm.Literal : Succeed(call);
            case MemcachedVerb.Refused when !Enum.IsDefined(call.Opcode):
                return Fail(call, BinaryStatus.UnknownCommand);
            case MemcachedVerb.Refused:
                return Fail(call, BinaryStatus.InvalidArguments, request.Error);
            case MemcachedVerb.Version:
                return Succeed(call, Encoding.ASCII.GetBytes(MemcachedStats.Version));
            case MemcachedVerb.LoginMechanisms:
                return Succeed(call, Mechanism);
            case MemcachedVerb.Login:
                return PrepareLogin(request, call);
            case var _ when !session.Login.IsAuthenticated:
                return Fail(call, BinaryStatus.AuthenticationFailed);
            case MemcachedVerb.NoOperation or MemcachedVerb.Verbosity:
                return Succeed(call);
            case MemcachedVerb.StoreTooLarge when request is { Mode: MemcachedMode.Set, Cas: null }:
                // As in the text protocol, the value that the client meant to replace must not be served any more.
                call.Fail(_response, BinaryStatus.TooLarge);
                draft.Begin(ItemCommands.Delete, request.Key);
                return ReplyForm.LiteralAlways;
            case MemcachedVerb.StoreTooLarge:
                return Fail(call, BinaryStatus.TooLarge);
            case MemcachedVerb.FlushAll:
                draft.Begin("flushdb"u8);
                return ReplyForm.LiteralUnlessError;
            case MemcachedVerb.Stats:
                return MemcachedStats.Draft(request.Key, draft)
                    ?? (MemcachedStats.IsEmptyGroup(request.Key) ? Succeed(call) : Fail(call, BinaryStatus.NotFound));
            default:
                return ItemRequests.Write(request, draft, isAuthenticated: true);
        }
    }

    /// <summary>SASL PLAIN (RFC 4616): an optional identity, the user and the password, separated by zeros.</summary>
    private ReplyForm PrepareLogin(MemcachedRequest request, BinaryCall call)
    {
        ReadOnlySpan<byte> message = request.Value.Written;
        if (!request.Key.SequenceEqual(Mechanism) || message.Count((byte)0) != 2)
            return Fail(call, BinaryStatus.AuthenticationFailed, "Log in with SASL PLAIN, a user name and a password");
        int first = message.IndexOf((byte)0), second = message.LastIndexOf((byte)0);
        ReadOnlySpan<byte> user = message[(first + 1)..second];
        if (first > 0 && !message[..first].SequenceEqual(user))
            return Fail(call, BinaryStatus.AuthenticationFailed, "The SASL identity must be empty or the user name");
        draft.Begin("auth"u8).Add(user).Add(message[(second + 1)..]);
        return ReplyForm.Login;
    }

    private ReplyForm Succeed(BinaryCall call, ReadOnlySpan<byte> value = default)
    {
        call.Respond(_response, value: value);
        return ReplyForm.Literal;
    }

    private ReplyForm Fail(BinaryCall call, BinaryStatus status, string message = "")
    {
        call.Fail(_response, status, Encoding.ASCII.GetBytes(message));
        return ReplyForm.Literal;
    }
}
