// Authorizes a change of the cluster map (the shared configuration, which includes the ACL users) against the users in
// the map that the change would replace.
//
// The node that admitted the command may have had an outdated map, for example after a pause or a network partition.
// The voters (the nodes that run consensus on the map) accept a proposal only as the direct successor of the map that
// it was planned on. A proposal from an outdated map is therefore planned and checked again on the current map, so
// revoked rights cannot pass.

using Torc.Core.Maps;
using Torc.Node.Clients.Sessions;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Node.Clients.Access;

/// <summary>A right that a command needs on all keys of a prefix.</summary>
internal readonly record struct PrefixRight(byte[] Prefix, KeyRights Needed);

/// <summary>
/// A snapshot of one command and its caller, which can still be checked after the client disconnects.
/// </summary>
internal sealed class MapAuthorization
{
    private const string Deleted = "NOPERM the user of this connection has been deleted or has to log in again";
    private const string Disabled =
        "NOPERM the user of this connection is disabled and cannot change the cluster; log in as an enabled user";

    private readonly AccessControl _access;
    private readonly CommandSpec _spec;
    private readonly byte[][] _arguments;
    private readonly int _database;
    private readonly Func<EffectiveUsers, User?> _findCaller;
    private readonly bool _hasDisabledItself; // a connection that disabled its own user may still change the map
    private readonly string _userName;
    private readonly string _client;
    private readonly Instant _askedAt;
    private readonly AuditRecord _deniedRecord;
    private readonly Func<ClusterMap, IEnumerable<PrefixRight>>? _prefixRights;
    private volatile string? _error;

    /// <param name="session">The connection that sent the command.</param>
    /// <param name="request">The command.</param>
    /// <param name="prefixRights">The rights on key prefixes that the command needs to change a given map.</param>
    public MapAuthorization(
        Session session, Request request, Func<ClusterMap, IEnumerable<PrefixRight>>? prefixRights = null)
    {
        _access = session.Node.Access;
        _spec = request.Spec;
        _arguments = [.. Enumerable.Range(0, request.Arguments.Count).Select(at => request.Arguments[at].ToArray())];
        _database = request.Keyspace;
        _findCaller = session.Login.CaptureUserLookup();
        _hasDisabledItself = session.Login.HasDisabledItself;
        _userName = session.Login.UserName;
        _client = ClientLine.Of(session);
        _askedAt = session.Now;
        _deniedRecord = session.Login.CreateAuditRecord(request, CommandOrigin.TopLevel, AuditRecord.Denied);
        _prefixRights = prefixRights;
    }

    /// <summary>The error of a <see cref="Check"/> that denied the change, or null. Any thread may read it.</summary>
    public string? Error => _error;

    /// <summary>Returns null if the caller may change this map. Otherwise logs and returns the error.</summary>
    public string? Check(ClusterMap map)
    {
        if (_findCaller(_access.EffectiveUnder(map)) is not { } user)
            return Deny(new Denial(DenialReason.Command), _spec.NameBytes, Deleted);
        if (!user.IsOn && !_hasDisabledItself)
            return Deny(new Denial(DenialReason.Command), _spec.NameBytes, Disabled);
        using var arguments = new CommandBuffer();
        foreach (byte[] argument in _arguments)
            arguments.Add(argument);
        if (user.Authorize(_spec, arguments, _database) is { IsNone: false } denial)
            return Deny(denial, denial.DeniedName(_spec, arguments), denial.Error(user, _spec, CommandOrigin.TopLevel));
        foreach ((byte[] prefix, KeyRights needed) in _prefixRights?.Invoke(map) ?? [])
        {
            if (!user.MayUsePrefixWith(_spec, arguments, _database, prefix, needed))
                return Deny(new Denial(DenialReason.Key), [.. prefix, (byte)'*'], Denial.PrefixError(_spec, needed));
        }
        return null;
    }

    private string Deny(Denial denial, ReadOnlySpan<byte> subject, string error)
    {
        _access.Denials.Add(denial, CommandOrigin.TopLevel, subject, _userName, _client, _askedAt);
        _access.Audit?.Invoke(_deniedRecord with
        {
            Reason = denial.ReasonName,
            Subject = denial.Reason == DenialReason.Command ? null : Login.Truncate(subject),
        });
        _error = error;
        return error;
    }
}
