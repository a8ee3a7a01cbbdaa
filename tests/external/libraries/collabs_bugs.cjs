// Shows two bugs of Collabs without upheld. For each, it prints the lists of two replicas that have the same edits.
'use strict'

const { CRuntime, CValueList } = require('@collabs/collabs')

class Document extends CRuntime {
  list = this.registerCollab('list', init => new CValueList(init))
  messages = []

  constructor () {
    super({ autoTransactions: 'debugOp' })
    this.on('Send', ({ message }) => this.messages.push(message))
  }
}

/** `CausalMessageBuffer.load` does not count the saver's own last edit among the dependencies of the next message. */
function reorderAfterRestart () {
  const before = new Document()
  before.list.push('deleted')
  const after = new Document()
  after.load(before.save())
  after.list.delete(0)

  const observer = new Document()
  for (const message of [...after.messages, ...before.messages]) observer.receive(message)
  return [after.list.slice(), observer.list.slice()]
}

/** `CValueList.load` on a list that has content forgets the deletions of elements that this list has not seen. */
function mergeDeletionFirst () {
  const [author, editor, observer] = [new Document(), new Document(), new Document()]
  author.list.push('deleted')
  editor.load(author.save())
  editor.list.delete(0)
  author.list.push('a') // The library skips a state that has nothing new.
  observer.list.push('b')

  for (const source of [editor, author]) observer.load(source.save())
  editor.load(observer.save())
  return [editor.list.slice().sort(), observer.list.slice().sort()]
}

console.log(JSON.stringify({ reordered: reorderAfterRestart(), merged: mergeDeletionFirst() }))
