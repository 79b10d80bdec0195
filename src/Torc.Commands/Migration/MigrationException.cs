namespace Torc.Commands.Migration;

/// <summary>An import or export cannot continue. The message names the cause and what to do.</summary>
public class MigrationException(string message) : Exception(message);
