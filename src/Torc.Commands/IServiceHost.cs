using Torc.Commands.Backups;
using Torc.Commands.Migration;
using Torc.Commands.Sql;
using Torc.Node;

namespace Torc.Commands;

/// <summary>
/// Services that some commands use and that run outside the node. A host offers them by implementing this interface
/// together with <see cref="INodeHost"/>.
/// </summary>
public interface IServiceHost
{
    /// <summary>Runs SQL statements. Null if SQL is not available.</summary>
    ISqlRunner? Sql { get; }

    /// <summary>Runs TORC.BACKUP. Null if no backup destination is configured.</summary>
    IBackupDispatcher? Backups { get; }

    /// <summary>Runs BGSAVE. Null if it is not available.</summary>
    ISaveRunner? Saves { get; }

    /// <summary>Runs MIGRATE and SYNC. Null if they are not available.</summary>
    ITransferRunner? Transfers { get; }
}
