namespace Torc.Node.Replication.Contracts;

/// <summary>
/// The options of the command families (groups of related commands that plug into the replication engine). The engine
/// does not read them. It carries them in <see cref="NodeOptions"/> so that a configuration change replaces all options
/// in one step.
/// </summary>
public interface IFamilyOptions;
