using Torc.Node;
using Torc.Node.Clients.Access;
using Torc.Node.Clients.Sessions;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;
using Condition = System.Predicate<Torc.Node.ClientDescription>;

namespace Torc.Commands.Connection;

/// <summary>
/// The filters of CLIENT LIST and CLIENT KILL. A client must match all of them. If a filter is repeated, its last value
/// applies, except that IDs accumulate.
/// </summary>
internal sealed class ClientFilter
{
    public const string Syntax =
        "[ID client-id [client-id ...]] [TYPE client-type] [USER username] [NAME name] [ADDR ip:port] [LADDR ip:port] "
        + "[IP ip] [DB index] [FLAGS flags] [CAPA capabilities] [LIB-NAME libname] [LIB-VER libver] [MAXAGE seconds] "
        + "[IDLE seconds] [SKIPME yes-or-no]";

    private const string Negation = "not-";
    private const string SyntaxError = "ERR syntax error";

    /// <summary>Includes the flags that only Redis and Valkey set, which match no client here.</summary>
    private const string KnownFlags = "ABEIMNOPRSTUbcdeirtux";

    private readonly Dictionary<string, Condition> _conditions = [];
    private readonly HashSet<long> _ids = [], _excludedIds = [];
    private readonly Session _session;
    private readonly ByteWriter _reply;

    private ClientFilter(Session session, ByteWriter reply)
    {
        _session = session;
        _reply = reply;
    }

    /// <summary>Parses the filters. Writes an error and returns null if they are invalid.</summary>
    public static ClientFilter? Parse(in SessionContext context, bool isForKill)
    {
        var filter = new ClientFilter(context.Session, context.Reply);
        if (isForKill)
            filter.TryAdd("skipme", "yes"u8);
        CommandBuffer arguments = context.Arguments;
        for (int next = 2; next < arguments.Count;)
        {
            string option = arguments[next++].Text().ToLowerInvariant();
            if (next == arguments.Count)
            {
                context.Reply.Error(SyntaxError);
                return null;
            }
            if (option is not ("id" or "not-id"))
            {
                if (!filter.TryAdd(option, arguments[next++]))
                    return null;
            }
            else if (!TryReadIds(arguments, ref next, option == "id" ? filter._ids : filter._excludedIds))
            {
                bool isNumber = ArgumentText.TryInteger(arguments[next], out _);
                context.Reply.Error(context.Request.Dialect.ClientIdError(isForKill, isNumber));
                return null;
            }
        }
        return filter;
    }

    public bool Matches(ClientDescription client) =>
        (_ids.Count == 0 || _ids.Contains(client.Id)) && !_excludedIds.Contains(client.Id)
        && _conditions.Values.All(condition => condition(client));

    private static bool TryReadIds(CommandBuffer arguments, ref int next, HashSet<long> ids)
    {
        int first = next;
        for (; next < arguments.Count && ArgumentText.TryInteger(arguments[next], out long id); next++)
        {
            if (id <= 0)
                return false;
            ids.Add(id);
        }
        return next > first;
    }

    private bool TryAdd(string option, ReadOnlySpan<byte> value)
    {
        bool isNegated = option.StartsWith(Negation, StringComparison.Ordinal);
        Condition? condition = option switch
        {
            "skipme" when value.Is("YES"u8) => client => client.Id != _session.Id,
            "skipme" when value.Is("NO"u8) => static _ => true,
            "maxage" => AtLeast(option, value, static client => client.AgeSeconds),
            "idle" => AtLeast(option, value, static client => client.IdleSeconds),
            _ => OfProperty(isNegated ? option[Negation.Length..] : option, value),
        };
        if (condition is null)
            return false;
        _conditions[option] = client => condition(client) != isNegated;
        return true;
    }

    private Condition? OfProperty(string property, ReadOnlySpan<byte> value)
    {
        string text = value.Text();
        return property switch
        {
            "addr" => client => client.Address == text,
            "laddr" => client => client.LocalAddress == text,
            "ip" => client => client.Address[..Math.Max(client.Address.LastIndexOf(':'), 0)].Trim('[', ']') == text,
            "name" => client => client.Name == text,
            "lib-name" => client => client.LibraryName == text,
            "lib-ver" => client => client.LibraryVersion == text,
            "flags" => HasLetters(property, text, KnownFlags, ClientLine.FlagsOf),
            "capa" => HasLetters(property, text, "r", static client => client.Capabilities),
            "type" => OfType(text),
            "db" => InDatabase(value),
            "user" when _session.Node.Access.Users.Table.Find(AclStrings.Of(value)) is null =>
                Fail($"ERR No such user '{text}'"),
            "user" => client => client.User == text,
            _ => Fail(SyntaxError),
        };
    }

    private Condition? OfType(string type) => type.ToLowerInvariant() switch
    {
        "normal" => static client => !client.IsSubscriber,
        "pubsub" => static client => client.IsSubscriber,
        "master" or "primary" or "replica" or "slave" => static _ => false, // peers are not clients
        _ => Fail($"ERR Unknown client type '{type}'"),
    };

    private Condition? InDatabase(ReadOnlySpan<byte> value) =>
        ArgumentText.TryKeyspace(value, out byte database, out ReadOnlySpan<byte> error)
            ? client => client.Keyspace == database
            : Fail(error.Text());

    private Condition? HasLetters(string name, string letters, string known, Func<ClientDescription, string> selector)
    {
        char[] wanted = [.. letters.Distinct()];
        return wanted.All(known.Contains)
            ? client => wanted.All(selector(client).Contains)
            : Fail($"ERR Unknown {name} found in the provided filter: {letters}");
    }

    private Condition? AtLeast(string name, ReadOnlySpan<byte> value, Func<ClientDescription, long> selector)
    {
        if (!ArgumentText.TryInteger(value, out long seconds))
            return Fail($"ERR {name} is not an integer or out of range");
        return seconds > 0 ? client => selector(client) >= seconds : Fail($"ERR {name} should be greater than 0");
    }

    private Condition? Fail(string error)
    {
        _reply.Error(error);
        return null;
    }
}
