using System.Collections.Frozen;
using Torc.Node.Clients.Access;
using Torc.Node.Replication.Feeds;
using Torc.Node.Replication.Notifications;
using Torc.Protocols.Resp;

namespace Torc.Node.Replication.Contracts;

/// <summary>
/// Finds a <see cref="CommandSpec"/> by name, case-insensitively and without allocating. It is built once from the
/// command families, and checks that every command has the handler that its kind requires.
/// </summary>
public sealed class CommandTable
{
    private const int NameBytesMax = 64;
    private readonly FrozenDictionary<string, CommandSpec> _byName;
    private readonly FrozenDictionary<string, CommandSpec>.AlternateLookup<ReadOnlySpan<char>> _lookup;

    public CommandTable(IReadOnlyList<CommandFamily> families)
    {
        Families = families;
        ChangeFormat = families.Select(static family => family.ChangeFormat).OfType<IChangeFormat>().SingleOrDefault();
        All = families.SelectMany(static family => family.Specs)
            .OrderBy(static spec => spec.Name, StringComparer.Ordinal).ToArray();
        foreach (CommandSpec spec in All)
        {
            Verify(spec);
            foreach (CommandSpec command in spec.Subcommands.Prepend(spec))
            {
                command.Number = Count++;
                command.EventNumber = KeyEvents.NumberOf(command); // its default keyspace notification
                command.KeyNeeds = KeyNeeds.Of(command); // the ACL permissions that it needs on its keys
                command.Databases ??= DatabaseNeeds.DefaultOf(command);
            }
        }
        Public =
        [
            .. All.Where(static spec => !spec.Has(CommandFlags.Internal))
                .SelectMany(static spec => spec.Subcommands.Prepend(spec))
        ];
        _byName = All.ToFrozenDictionary(spec => spec.Name, StringComparer.Ordinal);
        _lookup = _byName.GetAlternateLookup<ReadOnlySpan<char>>();
    }

    public IReadOnlyList<CommandFamily> Families { get; }

    internal IChangeFormat? ChangeFormat { get; } // encodes values for change feed entries

    /// <summary>All commands, including the internal ones, sorted by name.</summary>
    public IReadOnlyList<CommandSpec> All { get; }

    /// <summary>The commands that clients can call, each followed by its subcommands.</summary>
    public IReadOnlyList<CommandSpec> Public { get; }

    /// <summary>The number of commands and subcommands.</summary>
    public int Count { get; private set; }

    public CommandSpec? Find(string name) => _byName.GetValueOrDefault(name);

    /// <summary>Looks a command up by the name a client sent, in any case; null when there is none.</summary>
    public CommandSpec? Find(ReadOnlySpan<byte> name)
    {
        if (name.Length > NameBytesMax)
            return null;
        Span<char> lower = stackalloc char[NameBytesMax];
        for (int i = 0; i < name.Length; i++)
        {
            byte value = name[i];
            lower[i] = (char)(value is >= (byte)'A' and <= (byte)'Z' ? value | 0x20 : value);
        }
        return _lookup.TryGetValue(lower[..name.Length], out CommandSpec? spec) ? spec : null;
    }

    /// <summary>Finds a command or a "container|sub" name. Returns null if it is unknown or internal.</summary>
    public CommandSpec? FindPublic(ReadOnlySpan<byte> name)
    {
        int bar = name.IndexOf((byte)'|');
        CommandSpec? spec = Find(bar < 0 ? name : name[..bar]);
        if (spec is null || spec.Has(CommandFlags.Internal))
            return null;
        return bar < 0 ? spec : spec.FindSubcommand(name[(bar + 1)..]);
    }

    /// <summary>
    /// Finds the command or subcommand that begins at an argument index. Returns null if it is unknown or internal.
    /// </summary>
    public CommandSpec? FindCalled(CommandBuffer arguments, int from) =>
        Find(arguments[from]) is not { } spec || spec.Has(CommandFlags.Internal) ? null
        : spec.Subcommands.Count > 0 && arguments.Count > from + 1 ? spec.FindSubcommand(arguments[from + 1])
        : spec;

    private static void Verify(CommandSpec spec)
    {
        Check.That(spec.Name == spec.Name.ToLowerInvariant() && spec.Name.Length <= NameBytesMax);
        bool handled = spec.Kind switch
        {
            CommandKind.Session => spec.OnSession is not null || spec.Subcommands.Count > 0,
            CommandKind.Broker => spec.OnBroker is not null,
            CommandKind.Read => spec.OnRead is not null,
            CommandKind.Write or CommandKind.ReadModifyWrite => spec.OnWrite is not null,
            CommandKind.Plan => spec.MakePlan is not null || spec.OnTransaction is not null,
            _ => spec.Has(CommandFlags.Internal),
        };
        if (!handled)
            throw new InvariantException($"command {spec.Name} has no handler for its kind");
    }
}
