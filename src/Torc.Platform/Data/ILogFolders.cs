using Torc.Storage.Disk;

namespace Torc.Platform.Data;

/// <summary>The subdirectories of a data directory. Every change is durable when its method returns.</summary>
internal interface ILogFolders
{
    bool Exists(string name);

    /// <summary>Opens a folder, and creates it if it is missing.</summary>
    IDisk Open(string name);

    /// <summary>Deletes a folder with its files, if it exists.</summary>
    void Delete(string name);

    void Rename(string from, string to);
}
